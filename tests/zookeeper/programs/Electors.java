import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.TreeMap;
import org.apache.hadoop.ha.ActiveStandbyElector;
import org.apache.hadoop.util.ZKUtil;

/**
 * Hadoop's electors, each with its own session, below a node that only sasl:yarn may use.
 * Commands: "join NAME", "quit NAME" and "roles all".
 * Each prints the roles that every elector has had, as in "a=standby,active".
 */
public class Electors {
    static final int SESSION_TIMEOUT_MS = 40000;
    static final int RETRIES = 3; // Hadoop's default

    static final class Candidate implements ActiveStandbyElector.ActiveStandbyElectorCallback {
        private ActiveStandbyElector elector;
        private volatile String roles = "";

        /** An elector repeats its role after each reconnection. */
        private void note(String role) {
            if (!roles.endsWith(role)) {
                roles += (roles.isEmpty() ? "" : ",") + role;
            }
        }

        @Override
        public void becomeActive() {
            note("active");
        }

        @Override
        public void becomeStandby() {
            note("standby");
        }

        @Override
        public void enterNeutralMode() {
        }

        @Override
        public void notifyFatalError(String message) {
            note("fatal");
        }

        @Override
        public void fenceOldActive(byte[] data) {
        }
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, Candidate> candidates = new TreeMap<>();
        for (Scanner input = new Scanner(System.in); input.hasNext();) {
            String verb = input.next();
            String name = input.next();
            if (verb.equals("join")) {
                Candidate candidate = new Candidate();
                candidate.elector = new ActiveStandbyElector(arguments[0], SESSION_TIMEOUT_MS, "/yarn-leader-election",
                    ZKUtil.parseACLs("sasl:yarn:cdrwa"), List.of(), candidate, RETRIES, null);
                if (candidates.isEmpty()) {
                    candidate.elector.ensureParentZNode();
                }
                candidates.put(name, candidate);
                candidate.elector.joinElection(name.getBytes(StandardCharsets.UTF_8));
            } else if (verb.equals("quit")) {
                candidates.remove(name).elector.quitElection(false);
            }
            candidates.forEach((each, candidate) -> System.out.print(each + "=" + candidate.roles + " "));
            System.out.println();
        }
    }
}
