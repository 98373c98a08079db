using System.Text;
using DEngine.Simulation.CommandLine;

namespace DEngine.Simulation.Tests.Checking;

/// <summary>A history written by another tool or an editor gets the correct verdict, or a message that names the cause.</summary>
public sealed class ForeignHistoryTests
{
    private const string Stale = """
        {"process":1,"type":"invoke","f":"write","key":"x","value":"Jörg","time":1}
        {"process":1,"type":"ok","f":"write","key":"x","time":2}
        {"process":2,"type":"invoke","f":"read","key":"x","time":3}
        {"process":2,"type":"ok","f":"read","key":"x","value":"Jürg","time":4}
        """;

    private const string Register = """
        {"type":"invoke","f":"write","value":3,"time":10,"process":0,"index":0}
        {"f":"start-partition","value":["isolated",{"n1":["n2"]}],"type":"info","time":11,"process":"nemesis"}
        {"type":"ok","f":"write","value":3,"time":12,"process":0,"node":"n1","debug":{"tries":[1]}}
        {"type":"invoke","f":"cas","value":[3,4],"time":13,"process":1}
        {"type":"ok","f":"cas","value":[3,4],"time":14,"process":1}
        {"type":"invoke","f":"read","value":null,"time":15,"process":0}
        {"type":"ok","f":"read","value":SEEN,"time":16,"process":0}
        """;

    private const string Pairs = """
        {"type":"invoke","f":"cas","value":[7,[null,4]],"time":1,"process":0}
        {"type":"ok","f":"cas","value":[7,[null,4]],"time":2,"process":0}
        {"type":"invoke","f":"write","value":[8,3],"time":3,"process":0}
        {"type":"ok","f":"write","value":[8,3],"time":4,"process":0}
        {"type":"invoke","f":"read","value":[7,null],"time":5,"process":1}
        {"type":"ok","f":"read","value":[7,SEEN],"time":6,"process":1}
        """;

    [Theory]
    [InlineData(Register, "4", "ok: 3 operations on 1 keys")]
    [InlineData(Register, "3", "not linearizable")]
    [InlineData(Pairs, "4", "ok: 3 operations on 2 keys")]
    [InlineData(Pairs, "3", "not linearizable: key \"7\"")]
    public void A_Jepsen_history_gets_the_correct_verdict(string history, string seen, string result) =>
        Assert.StartsWith(result, Check(Encoding.UTF8.GetBytes(history.Replace("SEEN", seen, StringComparison.Ordinal))), StringComparison.Ordinal);

    [Theory]
    [InlineData("utf-8", false, "not linearizable")]
    [InlineData("utf-8", true, "not linearizable")]
    [InlineData("utf-16", true, "not linearizable")]
    [InlineData("utf-16", false, "standard input: not UTF-8")]
    [InlineData("latin1", false, "standard input: not UTF-8")]
    public void A_supported_encoding_is_read_and_any_other_is_reported(string name, bool hasMark, string response)
    {
        Encoding encoding = Encoding.GetEncoding(name);
        Assert.StartsWith(response, Check([.. hasMark ? encoding.Preamble : [], .. encoding.GetBytes(Stale)]), StringComparison.Ordinal);
    }

    [Fact]
    public void ASCII_in_UTF_16_without_a_byte_order_mark_is_reported() =>
        Assert.Contains("save the file as UTF-8", Check(Encoding.Unicode.GetBytes("{}")), StringComparison.Ordinal);

    [Fact]
    public void A_byte_order_mark_does_not_hide_a_line_in_Latin_1() =>
        Assert.StartsWith("standard input: not UTF-8", Check([.. "\uFEFF\n"u8, .. Encoding.Latin1.GetBytes(Stale)]), StringComparison.Ordinal);

    [Theory]
    [InlineData("""{"process":1,"type":"invoke","f":"read","Key":"x","time":1}""", "unknown field \"Key\"; did you mean \"key\"?")]
    [InlineData(Stale + "\n" + """{"process":1,"type":"invoke","f":"read","time":9}""", ":5: field \"key\" is missing here")]
    [InlineData("{:type :invoke, :f :read, :process 0}", "EDN")]
    [InlineData("[\n{}\n]", "one object per line")]
    public void The_error_for_an_unreadable_history_names_the_cause(string history, string message) =>
        Assert.Contains(message, Check(Encoding.UTF8.GetBytes(history)), StringComparison.Ordinal);

    private static string Check(byte[] history)
    {
        using var input = new MemoryStream(history);
        using var output = new StringWriter();
        using var error = new StringWriter();
        return (SimulatorCommand.Run(["check", "--history", "-", "--model", "cas"], input, output, error) == ExitCodes.UsageError ? error : output).ToString();
    }
}
