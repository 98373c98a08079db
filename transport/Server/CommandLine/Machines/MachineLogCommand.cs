using System.CommandLine;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>Implements <c>machine log NAME</c>, which prints the last commands that one node has passed to a state machine, one per line.</summary>
internal sealed class MachineLogCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<string> _name = MachineCommand.NameArgument();
    private readonly Option<int> _limit = new("--limit")
    {
        Description = "Show only the last N entries; a node keeps 100",
        HelpName = "N",
        DefaultValueFactory = _ => 100,
        CustomParser = WholeNumber.From(1),
    };

    protected override Command Define() =>
        new("log",
            "Show a state machine's recent commands, timers and external call results, with their replies; exit code 1 if it has halted") { _name, _limit };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.GetAsync($"/machines/log?name={Uri.EscapeDataString(parsed.GetRequiredValue(_name))}&limit={parsed.GetValue(_limit)}", cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        var response = ResponseFields.Parse(body);
        ResponseFields[] commands = response.List("commands");
        foreach (ResponseFields command in commands) Terminal.Out.WriteLine(LineOf(command));
        if (commands.Length == 0) Terminal.Warn($"node {response.Number("node_id")} has not applied any command to this state machine since the node started");
        if (response.Text("problem") is { } problem) Terminal.Warn(problem);
        return ExitCodeOf(body);
    }

    protected override int ExitCodeOf(byte[] body) => ResponseFields.Parse(body).RawText("problem") is null ? ExitCode.Done : ExitCode.No;

    private static string LineOf(ResponseFields command)
    {
        string message = $"{command.Text("message")} {command.Excerpt("command")}".TrimStart();
        string what = command.RawText("kind") switch
        {
            "timer" => $"(timer {command.Text("key")})  {message}",
            "call_result" => $"(result of call {command.Text("key")})  {message}",
            "version" => "-  version upgrade",
            _ => $"{command.Text("caller") ?? "-"}  {message}{(command.Text("key") is { } key ? $"  (key {key})" : "")}",
        };
        string outcome = command.Text("outcome") switch
        {
            "applied" => command.Excerpt("reply") ?? "done",
            var other => command.Text("failure") is { } failure ? $"{other}: {failure}" : $"{other}",
        };
        return $"{command.Number("index")}  {command.Date("date") ?? "-"}  {what}  -> {outcome}";
    }
}
