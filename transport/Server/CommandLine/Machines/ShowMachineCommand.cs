using System.Buffers;
using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>Implements <c>machine show NAME</c>, which prints one node's replica of a state machine, with its timers, calls, events and handlers.</summary>
internal sealed class ShowMachineCommand(Terminal terminal) : ClusterCommand(terminal)
{
    /// <summary>The maximum number of characters of the state that are printed to a screen, so that the rest of the output stays visible.</summary>
    private const int ScreenStateLengthMax = 2000;

    private readonly Argument<string> _name = MachineCommand.NameArgument();
    private readonly Option<bool> _state = new("--state") { Description = "Print only the complete state, as JSON" };
    private readonly Option<int> _timers = new("--timers")
    {
        Description = $"The number of timers, external calls and failures to list, of each kind; at most {InspectionApi.TimersMax}",
        HelpName = "COUNT",
        DefaultValueFactory = _ => InspectionApi.TimersDefault,
        CustomParser = WholeNumber.From(0),
    };

    protected override Command Define() =>
        new("show", "Show a state machine's state, timers, calls, events, handlers and failures; exit code 1 if it has halted") { _name, _state, _timers };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string name = Uri.EscapeDataString(parsed.GetRequiredValue(_name));
        return parsed.GetValue(_state)
            ? PrintStateAsync(cluster, name, cancellationToken)
            : cluster.GetAsync($"/machines/show?name={name}&timers={parsed.GetValue(_timers)}", cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        var response = ResponseFields.Parse(body);
        MachineResponseBody machine = response.AsMachine();
        MachineCommand.Print(Terminal.Out, machine);
        ShowState(response, machine);
        if (response.FindNumber("wal_bytes") is { } wal)
            Terminal.Out.WriteLine($"size: {response.FindNumber("bytes") ?? 0} bytes, and {wal} bytes in its write-ahead log");
        else if (response.FindNumber("bytes") is { } bytes) Terminal.Out.WriteLine($"size: {bytes} bytes, when it was last saved or compared");
        if (response.Object("backlog") is { } backlog) ShowBacklog(backlog, response.Number("node_id"));
        if (response.Object("lock") is { } writeLock) ShowLock(writeLock, response.Number("node_id"));
        if (response.Is("handlers_are_held"))
            Terminal.Out.WriteLine($"HELD: node {response.Number("node_id")} does not fire timers, run event handlers or make external calls. "
                + "To resume them, remove handlers.hold and restart the node");
        if (response.Object("events") is { } events) new ServiceWorkText(Terminal.Out, response, machine.Name).Print(events);
        return ExitCodeOf(body);
    }

    protected override int ExitCodeOf(byte[] body) => ResponseFields.Parse(body).AsMachine().HasProblem ? ExitCode.No : ExitCode.Done;

    private async Task<ClusterReply> PrintStateAsync(ClusterClient cluster, string name, CancellationToken cancellationToken)
    {
        // A UTF-8 character may be split across two chunks.
        Decoder decoder = Encoding.UTF8.GetDecoder();
        ArrayBufferWriter<char> text = new();
        bool hasBegun = false;
        try
        {
            ClusterReply reply = await cluster.DownloadAsync($"/machines/state?name={name}", Print, cancellationToken).ConfigureAwait(false);
            return reply.Status == HttpStatusCode.OK ? ClusterReply.Printed : reply;
        }
        catch (UnreachableException) when (hasBegun)
        {
            Terminal.Out.WriteLine();
            throw new UnreachableException("the response was interrupted, so the printed state is incomplete. Retry, or use another node");
        }

        void Print(ReadOnlyMemory<byte> piece)
        {
            hasBegun = true;
            text.ResetWrittenCount();
            decoder.Convert(piece.Span, text, flush: false, out _, out _);
            Terminal.Out.Write(text.WrittenSpan);
        }
    }

    private void ShowBacklog(ResponseFields backlog, long node)
    {
        Terminal.Out.WriteLine(backlog.FindNumber("running_index") is { } entry
            ? string.Create(CultureInfo.InvariantCulture, $"running write: entry {entry}, for {backlog.Number("running_ms") / 1000.0:0.0} s")
            : "running write: none");
        if (backlog.Number("entries") is > 0 and var entries) Terminal.Out.WriteLine($"  entries that node {node} has not finished: {entries}");
    }

    private void ShowLock(ResponseFields writeLock, long node)
    {
        Terminal.Out.WriteLine(writeLock.FindNumber("holder") is { } holder
            ? string.Create(CultureInfo.InvariantCulture, $"write lock: held by node {holder} for {writeLock.Number("held_ms") / 1000.0:0.0} s")
            : "write lock: free");
        if (writeLock.Text("open_transaction") is { } open) Terminal.Out.WriteLine($"  the open transaction {open}");
        if (string.Join(", ", writeLock.Numbers("queue")) is not "" and var queue) Terminal.Out.WriteLine($"  nodes in its queue: {queue}");
        if (writeLock.Number("waiters") is > 0 and var waiters) Terminal.Out.WriteLine($"  transactions and writes that wait on node {node}: {waiters}");
    }

    private void ShowState(ResponseFields response, MachineResponseBody machine)
    {
        if (response.Excerpt("state") is not { } state)
        {
            Terminal.Out.WriteLine($"state: not shown. {response.Text("state_problem")}");
            return;
        }

        string moment = machine.Problem is not null ? "where it has halted" : $"as of entry {response.Number("applied_index")}";
        Terminal.Out.WriteLine($"state at node {response.Number("node_id")}, {moment}{(response.Is("is_current") ? "" : " (the node may be behind)")}:");
        bool isTooLong = Terminal.IsOutScreen && state.Length > ScreenStateLengthMax;
        Terminal.Out.WriteLine(isTooLong ? $"  {state[..(ScreenStateLengthMax - (char.IsLowSurrogate(state[ScreenStateLengthMax]) ? 1 : 0))]}…" : $"  {state}");
        if (isTooLong || response.Is("state_is_cut"))
            Terminal.Out.WriteLine($"  the state is truncated; to print all of it, run: dengine machine show {machine.Name} --state");
    }
}
