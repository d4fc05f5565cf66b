import java.io.IOException;
import java.io.PrintStream;
import java.util.Scanner;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.LocalHBaseCluster;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.security.UserGroupInformation;

/**
 * Two masters, a region server and a client in one JVM, configured by hbase-site.xml.
 * Commands: "fill TABLE" creates a table with 100 rows, "count TABLE", and "stop master".
 */
public class SecureHBase {
    static final byte[] FAMILY = Bytes.toBytes("f");

    static void fill(Connection connection, TableName name) throws IOException {
        connection.getAdmin().createTable(
            TableDescriptorBuilder.newBuilder(name).setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY)).build());
        for (int row = 0; row < 100; row++) {
            connection.getTable(name).put(new Put(Bytes.toBytes(row)).addColumn(FAMILY, FAMILY, FAMILY));
        }
    }

    static int count(Connection connection, TableName name) throws IOException {
        int rows = 0;
        for (Result row : connection.getTable(name).getScanner(new Scan())) {
            rows += row.size();
        }
        return rows;
    }

    public static void main(String[] arguments) throws Exception {
        PrintStream answers = System.out;
        System.setOut(System.err); // HBase prints there too
        Configuration configuration = HBaseConfiguration.create();
        UserGroupInformation.setConfiguration(configuration);
        UserGroupInformation.loginUserFromKeytab(configuration.get("hbase.master.kerberos.principal"),
            configuration.get("hbase.master.keytab.file"));
        LocalHBaseCluster cluster = new LocalHBaseCluster(configuration, 2, 1);
        cluster.startup();
        while (cluster.getActiveMaster() == null || !cluster.getActiveMaster().isInitialized()) {
            Thread.sleep(200);
        }
        Connection connection = ConnectionFactory.createConnection(configuration);
        for (Scanner input = new Scanner(System.in); input.hasNext();) {
            String verb = input.next();
            TableName name = TableName.valueOf(input.next());
            if (verb.equals("fill")) {
                fill(connection, name);
            } else if (verb.equals("stop")) {
                cluster.getActiveMaster().stopMaster();
            }
            answers.println(verb.equals("stop") ? "stopping" : count(connection, name));
        }
    }
}
