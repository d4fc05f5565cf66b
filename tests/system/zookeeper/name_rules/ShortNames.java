import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.apache.zookeeper.server.auth.KerberosName;

/** Reads lines of RULES, a tab and PRINCIPAL, and prints each short name that ZooKeeper gives. */
public final class ShortNames {
    private ShortNames() {
    }

    public static void main(String[] arguments) throws IOException {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream output = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        KerberosName.setConfiguration(); // an invalid rule must not fail the initialization of the class
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] fields = line.split("\t");
            output.println(shortName(fields[0], fields[1]));
        }
        output.flush();
    }

    private static String shortName(String rules, String principal) {
        try {
            System.setProperty("zookeeper.security.auth_to_local", rules);
            KerberosName.setConfiguration();
            return "short\t" + new KerberosName(principal).getShortName();
        } catch (KerberosName.NoMatchingRule e) {
            return "whole\t";
        } catch (IOException | RuntimeException e) {
            return "invalid\t" + e.getClass().getName();
        }
    }
}
