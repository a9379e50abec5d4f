// A node that uses only docs/node-protocol.md: it counts requests in a file, and announces the count.
// With --bug it announces the count before it syncs. The JDK has no JSON parser, so it picks fields by pattern.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

public class Counter {
    final String[] nodes;
    final boolean bug;
    int count;
    final TreeMap<String, Integer> heard = new TreeMap<>();

    Counter(String start, boolean bug) {
        this.bug = bug;
        nodes = field(start, "nodes", "\\[(.*?)\\]").split(",");
        String marks = field(start, "marks", "\"(.*?)\"");
        count = marks == null ? 0 : Base64.getDecoder().decode(marks).length;
    }

    static String field(String line, String name, String value) {
        Matcher matcher = Pattern.compile("\"" + name + "\":\\s*" + value).matcher(line);
        return matcher.find() ? matcher.group(1) : null;
    }

    String step(String type, String line) {
        List<String> effects = new ArrayList<>();
        if (type.equals("message")) {
            heard.put(field(line, "from", "(\".*?\")"), Integer.parseInt(field(line, "body", "(\\d+)")));
        } else if (type.equals("request")) {
            count++;
            effects.add("{\"op\": \"write\", \"file\": \"marks\", \"data\": \"eA==\"}");
            for (String node : nodes) {
                effects.add("{\"op\": \"send\", \"to\": " + node + ", \"body\": " + count + "}");
            }
            effects.add(bug ? effects.size() : 1, "{\"op\": \"sync\", \"file\": \"marks\"}");
        }
        String view = "{\"count\": " + count + ", \"heard\": " + heard.toString().replace('=', ':') + "}";
        return "{\"effects\": " + effects + ", \"view\": " + view + "}";
    }

    public static void main(String[] arguments) throws Exception {
        System.out.println("{\"protocol\": 2, \"language\": \"java\"}");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Counter node = null;
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String type = field(line, "type", "\"(\\w+)\"");
            if (field(line, "src", "(.)") != null) {
                continue; // its type is not at the top level
            }
            if (type.equals("start")) {
                node = new Counter(line, arguments.length > 0);
            }
            System.out.println(node.step(type, line));
            System.out.flush();
        }
    }
}
