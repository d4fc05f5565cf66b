package synod;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;

/** The rules for paths, names and other strings. */
final class Text {
    static final int MAX_NAME = 63;
    static final String NAME_RULE = "1 to 63 characters from A-Z a-z 0-9 . _ -, starting with a letter or digit";

    private Text() {}

    /** Decodes UTF-8, and refuses invalid bytes. */
    static String decode(byte[] bytes) throws CharacterCodingException {
        String text = new String(bytes, UTF_8);
        return text.indexOf(0xfffd) < 0
                ? text
                : UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    }

    static boolean isSurrogate(int codePoint) {
        return codePoint >= Character.MIN_SURROGATE && codePoint <= Character.MAX_SURROGATE;
    }

    /** Reports whether UTF-8 can encode the text. Java would silently replace half a surrogate pair with "?". */
    static boolean isEncodable(String text) {
        for (int i = 0; i < text.length(); i = text.offsetByCodePoints(i, 1)) {
            if (isSurrogate(text.codePointAt(i))) {
                return false;
            }
        }
        return true;
    }

    static boolean isPrintable(String text) {
        return isEncodable(text) && text.chars().noneMatch(Character::isISOControl);
    }

    /** Reports whether the value can be a tag or a metadata key. */
    static boolean isTag(Object value) {
        return value instanceof String text && !text.isEmpty() && isPrintable(text);
    }

    static boolean hasNameCharacters(String text) {
        return !text.isEmpty()
                && text.chars()
                        .allMatch(c -> c < 128 && Character.isLetterOrDigit(c) || c == '.' || c == '_' || c == '-');
    }

    static boolean isName(String text) {
        return text.length() <= MAX_NAME && hasNameCharacters(text) && Character.isLetterOrDigit(text.charAt(0));
    }

    /** Cuts the text to a number of code points. */
    static String cut(String text, int count) {
        return text.substring(0, text.offsetByCodePoints(0, Math.min(count, text.codePointCount(0, text.length()))));
    }

    static String orElse(String text, String otherwise) {
        return text.isEmpty() ? otherwise : text;
    }

    /** Refuses a path that cannot be sent. The member checks the other rules. */
    static String checkPath(String path) {
        if (!path.startsWith("/") || !isEncodable(path) || path.getBytes(UTF_8).length > 4096) {
            throw ErrorCode.BAD_PATH.error("a path begins with / and has at most 4096 bytes of UTF-8");
        }
        return path;
    }

    static String servicePath(String service) {
        if (!isName(service)) {
            throw ErrorCode.BAD_PATH.error("the name of a service has " + NAME_RULE);
        }
        return "/services/" + service;
    }
}
