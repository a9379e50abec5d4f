import java.io.*;
import java.util.Scanner;
import tla2sany.drivers.SANY;
import tla2sany.modanalyzer.SpecObj;
import util.SimpleFilenameToStream;

/** Reads lines of tab-separated paths, a module and then its folders, and answers each with SANY's verdict. */
class Verdicts {
    public static void main(String[] arguments) {
        PrintStream answers = System.out;
        for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
            String[] paths = lines.nextLine().split("\t", 2);
            ByteArrayOutputStream said = new ByteArrayOutputStream();
            PrintStream log = new PrintStream(said);
            System.setOut(log);
            System.setErr(log);
            boolean isValid;
            try {
                SpecObj spec = new SpecObj(paths[0], new SimpleFilenameToStream(paths[1].split("\t")));
                isValid = SANY.frontEndMain(spec, paths[0], log) == 0 && spec.getErrorLevel() == 0;
            } catch (Throwable failure) {
                isValid = false;
            }
            String reason = said.toString().replaceAll("(?m)^(Parsing|Semantic processing|Linting).*", "");
            answers.println(isValid ? "" : "rejected: " + reason.replaceAll("\\s+", " "));
        }
    }
}
