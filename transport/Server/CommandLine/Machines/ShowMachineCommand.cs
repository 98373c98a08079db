using System.Buffers;
using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.Machines;

/// <summary><c>machine show NAME</c>: one node's copy of a state machine, with its timers, events and handlers.</summary>
internal sealed class ShowMachineCommand(Terminal terminal) : ClusterCommand(terminal)
{
    /// <summary>A screen gets so many characters of the state, so that the rest of the answer stays in sight.</summary>
    private const int ScreenStateLengthMax = 2000;

    private readonly Argument<string> _name = MachineCommand.NameArgument();
    private readonly Option<bool> _state = new("--state") { Description = "Print only the state, all of it, as JSON" };
    private readonly Option<int> _timers = new("--timers")
    {
        Description = $"List so many of the pending timers, at most {InspectionApi.TimersMax}",
        HelpName = "COUNT",
        DefaultValueFactory = _ => InspectionApi.TimersDefault,
        CustomParser = WholeNumber.From(0),
    };

    protected override Command Define() => new("show", "Show a state machine's state, timers, events and handlers; exit code 1 if it has halted") { _name, _state, _timers };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string name = Uri.EscapeDataString(parsed.GetRequiredValue(_name));
        return parsed.GetValue(_state)
            ? PrintStateAsync(cluster, name, cancellationToken)
            : cluster.GetAsync($"/machines/show?name={name}&timers={parsed.GetValue(_timers)}", cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        var answer = AnswerFields.Parse(body);
        MachineAnswer machine = answer.AsMachine();
        MachineCommand.Print(Terminal.Out, machine);
        ShowState(answer, machine);
        if (answer.Object("events") is not { } events) return Judge(body);
        ShowTimers(answer);
        string range = events.Number("count") == 0 ? "none" : $"{events.Number("count")}, from {events.Text("oldest")} to {events.Text("newest")}";
        Terminal.Out.WriteLine($"events: {range}; {events.Number("bytes")} of {events.Number("bytes_max")} bytes");
        AnswerFields[] handlers = answer.List("handlers");
        Terminal.Out.WriteLine(handlers.Length == 0 ? "handlers: none"
            : answer.Is("handlers_are_from_leader") ? "handlers:"
            : "handlers (only the leader knows their failures, and it has not answered):");
        foreach (AnswerFields handler in handlers) ShowHandler(handler, machine.Name);
        return Judge(body);
    }

    protected override int Judge(byte[] body) => AnswerFields.Parse(body).AsMachine().HasProblem ? ExitCode.No : ExitCode.Done;

    private static string TimeLeft(long milliseconds)
    {
        long seconds = Math.Abs(milliseconds) / 1000;
        string span = seconds switch
        {
            < 60 => string.Create(CultureInfo.InvariantCulture, $"{Math.Abs(milliseconds) / 1000.0:0.0}s"),
            < 3600 => $"{seconds / 60}m {seconds % 60}s",
            < 86_400 => $"{seconds / 3600}h {seconds / 60 % 60}m",
            _ => $"{seconds / 86_400}d {seconds / 3600 % 24}h",
        };
        return milliseconds < 0 ? $"overdue by {span}" : $"in {span}";
    }

    private async Task<ClusterReply> PrintStateAsync(ClusterClient cluster, string name, CancellationToken cancellationToken)
    {
        // A character may lie in two pieces.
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
            throw new UnreachableException("the answer broke off, so what was printed is only the beginning of the state. Try again, or another node");
        }

        void Print(ReadOnlyMemory<byte> piece)
        {
            hasBegun = true;
            text.ResetWrittenCount();
            decoder.Convert(piece.Span, text, flush: false, out _, out _);
            Terminal.Out.Write(text.WrittenSpan);
        }
    }

    private void ShowState(AnswerFields answer, MachineAnswer machine)
    {
        if (answer.Excerpt("state") is not { } state)
        {
            Terminal.Out.WriteLine($"state: not shown. {answer.Text("state_problem")}");
            return;
        }

        string moment = machine.Problem is not null ? "where it has halted" : $"as of entry {answer.Number("applied_index")}";
        Terminal.Out.WriteLine($"state at node {answer.Number("node_id")}, {moment}{(answer.Is("is_current") ? "" : " (the node may be behind)")}:");
        bool isTooLong = Terminal.IsOutScreen && state.Length > ScreenStateLengthMax;
        Terminal.Out.WriteLine(isTooLong ? $"  {state[..(ScreenStateLengthMax - (char.IsLowSurrogate(state[ScreenStateLengthMax]) ? 1 : 0))]}…" : $"  {state}");
        if (isTooLong || answer.Is("state_is_cut")) Terminal.Out.WriteLine($"  the state is cut here; for all of it: dengine machine show {machine.Name} --state");
    }

    private void ShowTimers(AnswerFields answer)
    {
        (long count, AnswerFields[] timers) = (answer.Number("timer_count"), answer.List("timers"));
        Terminal.Out.WriteLine(count == 0 ? "timers: none" : $"timers: {count} pending{(count > timers.Length ? $"; the first {timers.Length} (--timers COUNT)" : "")}");
        foreach (AnswerFields timer in timers)
            Terminal.Out.WriteLine($"  {timer.Text("key")}  {TimeLeft(timer.Number("left_ms"))}  {$"{timer.Text("message")} {timer.Excerpt("command")}".TrimStart()}");
    }

    private void ShowHandler(AnswerFields handler, string machine)
    {
        (string? name, string? position) = (handler.Text("name"), handler.Text("position"));
        Terminal.Out.WriteLine($"  {name}: {(position is null ? "no event pending" : $"{handler.Number("pending")} pending, at event {position} {handler.Excerpt("event")}")}");
        if (handler.Is("is_blocking")) Terminal.Out.WriteLine("    its events have reached their bound, so commands are refused");
        if (handler.Text("last_failure") is { } failure) Terminal.Out.WriteLine($"    attempt {handler.Number("failures")} has failed: {failure}");
        if (!handler.Is("is_registered"))
        {
            Terminal.Out.WriteLine("    the application does not have this handler, and its events are kept for it. Add it again, or give them up:");
            Terminal.Out.WriteLine($"      dengine machine remove-handler {machine} {name}");
        }
        else if (position is not null && (handler.Number("failures") > 0 || handler.Is("is_stuck") || handler.Is("is_blocking")))
        {
            string how = handler.Number("failures") > 0 ? "it is tried until it succeeds" : handler.Is("is_stuck") ? "its call does not return" : "it has not caught up";
            Terminal.Out.WriteLine($"    {how}. Mend the cause, or go on without this event:");
            Terminal.Out.WriteLine($"      dengine machine skip-event {machine} {name} {position}");
        }
    }
}
