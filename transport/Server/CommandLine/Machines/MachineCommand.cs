using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

internal sealed record MachinesResponseBody(MachineResponseBody[] Machines);

internal sealed record MachineResponseBody(
    string Name, int Version, long ComparedIndex, string? Problem,
    MachineMemberResponseBody[] Members, int? SchemaVersion = null, string? MigrationProblem = null)
{
    public bool HasProblem => Problem is not null || MigrationProblem is not null || Members.Any(member => member.Problem is not null);
}

internal sealed record MachineMemberResponseBody(uint Id, int? Version, long? HaltedAt, string? Problem);

internal sealed record MachineAdminRequest(
    string Name, long? Index = null, uint? NodeId = null, string? Handler = null, string? Position = null, string? Key = null, bool? All = null);

internal sealed record MachineAdminResponseBody(
    int? Version, bool? Changed, int Succeeded = 0, int FailedAgain = 0, int Dropped = 0, string? MigrationProblem = null);

/// <summary>Implements the <c>machine</c> commands, which manage the state machines of an application that embeds the engine.</summary>
internal static class MachineCommand
{
    public static Command Build(Terminal terminal) => new("machine", "Inspect, call and upgrade services and state machines, and recover from a halt")
    {
        new List(terminal).Build(),
        new ShowMachineCommand(terminal).Build(),
        new MachineLogCommand(terminal).Build(),
        new CallMachineCommand(terminal).Build(),
        new Raise(terminal).Build(),
        new Cancel(terminal).Build(),
        new Skip(terminal).Build(),
        new Adopt(terminal).Build(),
        new SkipEvent(terminal).Build(),
        new RemoveHandler(terminal).Build(),
        new GiveUpCallCommand(terminal).Build(),
        new RetryFailedCommand(terminal).Build(),
        new DropFailedCommand(terminal).Build(),
    };

    public static Argument<string> NameArgument() =>
        new("NAME") { Description = "The name of the service or state machine, as listed by `dengine machine list`" };

    /// <summary>Prints a state machine's version, its members, and the reason for any halt.</summary>
    public static void Print(TextWriter output, MachineResponseBody machine)
    {
        string state = machine.Problem is null ? "" : "; not serving requests on the queried node";
        string schema = machine.SchemaVersion is { } schemaVersion ? $", schema version {schemaVersion}" : "";
        output.WriteLine($"{machine.Name}: {DescribeHalts(machine)}version {machine.Version}{schema}, compared up to entry {machine.ComparedIndex}{state}");
        foreach (MachineMemberResponseBody member in machine.Members)
        {
            string code = member.Version is { } version ? $"has version {version}" : "has not announced a version";
            output.WriteLine($"  node {member.Id} {code}{(member.HaltedAt is { } index ? $", halted at entry {index}" : "")}");
        }
        foreach (string problem in machine.Members.Select(member => member.Problem).Prepend(machine.Problem).OfType<string>().Distinct())
            output.WriteLine($"  {problem}");
        if (machine.MigrationProblem is { } failure) output.WriteLine($"  {Shown(failure)}");
    }

    /// <summary>Names the entries that an operator could skip, starting with the one at which most members have halted.</summary>
    private static string DescribeHalts(MachineResponseBody machine) => string.Concat(
        from member in machine.Members
        where member.HaltedAt is not null
        group member.Id by member.HaltedAt into nodes
        orderby nodes.Count() descending
        select $"halted at entry {nodes.Key} on {(nodes.Count() == 1 ? "node" : "nodes")} {string.Join(", ", nodes)}; ");

    /// <summary>Escapes text for display, because the message of a failed migration can quote the application's data.</summary>
    private static string Shown(string text) => ScreenText.Show(Encoding.UTF8.GetBytes(text));

    private static MachineResponseBody[] Read(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.MachinesResponseBody)!.Machines;

    private static Argument<string> HandlerArgument() =>
        new("HANDLER") { Description = "The name of the event handler, as listed by `dengine machine show`, such as Mailer:Sold" };

    private sealed class List(Terminal terminal) : ClusterCommand(terminal)
    {
        protected override Command Define() =>
            new("list", "Show each state machine's version, and where it has halted; exit code 1 after a halt or a failed migration");

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync("/machines", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            MachineResponseBody[] machines = Read(body);
            if (machines.Length == 0)
                Terminal.Out.WriteLine("this node has no state machines other than the key-value store");
            foreach (MachineResponseBody machine in machines)
                MachineCommand.Print(Terminal.Out, machine);
            return ExitCodeOf(body);
        }

        protected override int ExitCodeOf(byte[] body) => Read(body).Any(machine => machine.HasProblem) ? ExitCode.No : ExitCode.Done;
    }

    private sealed class Raise(Terminal terminal) : MachineAdminCommand(terminal, "/machines/raise", isLengthy: true)
    {
        private string? _halt;

        protected override Command Define() => new(
            "raise", "Upgrade a state machine to the version that all members run; this cannot be undone. Exit code 1 if it halts or its migration fails")
        {
            Name,
        };

        /// <summary>
        /// Requests the version upgrade, and then checks for a halt. The response only confirms that the request is in the log, and the application's
        /// OnVersionRaised may have thrown.
        /// </summary>
        protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
        {
            ClusterReply reply = await base.AskAsync(cluster, parsed, cancellationToken).ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK) return reply;
            if (ParseResponse(reply.Body).MigrationProblem is { } failure) Terminal.Warn(Shown(failure));
            try
            {
                if (await cluster.GetAsync("/machines", cancellationToken).ConfigureAwait(false) is { Status: HttpStatusCode.OK } listed)
                {
                    _halt = Read(listed.Body).FirstOrDefault(machine =>
                        machine.Name == parsed.GetValue(Name) && machine.Members.Any(member => member.HaltedAt is not null))?.Problem;
                }
            }
            catch (UnreachableException)
            {
                Terminal.Warn("the version was upgraded, but no node reported whether the state machine is still running: see `dengine machine list`");
            }

            if (_halt is not null)
                Terminal.Warn($"the version was upgraded, but {parsed.GetValue(Name)} has halted, and may not have been migrated. {_halt}");
            return reply;
        }

        protected override MachineAdminRequest CreateRequest(ParseResult parsed) => new(parsed.GetValue(Name)!);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            // After a halt, the state or schema may still be at the previous version.
            if (ExitCodeOf(body) == ExitCode.Done) Terminal.Out.WriteLine($"{parsed.GetValue(Name)} is at version {ParseResponse(body).Version}");
            return ExitCodeOf(body);
        }

        protected override int ExitCodeOf(byte[] body) => _halt is null && ParseResponse(body).MigrationProblem is null ? ExitCode.Done : ExitCode.No;
    }

    private sealed class Cancel(Terminal terminal) : MachineAdminCommand(terminal, "/machines/cancel")
    {
        private readonly Argument<long> _entry = new("ENTRY")
        {
            Description = "The index of the write's log entry, as printed by `dengine machine show`",
            CustomParser = WholeNumber.From(1L),
        };

        protected override Command Define() =>
            new("cancel", "Stop a database's running write or migration on all nodes, and roll it back; exit code 1 if it has finished") { Name, _entry };

        protected override MachineAdminRequest CreateRequest(ParseResult parsed) => new(parsed.GetValue(Name)!, Index: parsed.GetValue(_entry));

        protected override int Show(ParseResult parsed, byte[] body) => HasChanged(body)
            ? PrintLine($"entry {parsed.GetValue(_entry)} was canceled and wrote nothing; {parsed.GetValue(Name)} continues without it")
            : Terminal.Fail(ExitCode.No,
                $"entry {parsed.GetValue(_entry)} was not canceled, because a node has already finished it, or it is not a write of {parsed.GetValue(Name)}");

        protected override int ExitCodeOf(byte[] body) => HasChanged(body) ? ExitCode.Done : ExitCode.No;
    }

    private sealed class Skip(Terminal terminal) : MachineAdminCommand(terminal, "/machines/skip")
    {
        private readonly Argument<long> _entry = new("ENTRY")
        {
            Description = "The index of the log entry at which the state machine halted",
            CustomParser = WholeNumber.From(1L),
        };

        protected override Command Define() => new("skip", "Skip the command that halted a state machine, on all nodes") { Name, _entry };

        protected override MachineAdminRequest CreateRequest(ParseResult parsed) => new(parsed.GetValue(Name)!, Index: parsed.GetValue(_entry));

        protected override int Show(ParseResult parsed, byte[] body) => PrintLine($"{parsed.GetValue(Name)} continues without entry {parsed.GetValue(_entry)}");
    }

    private sealed class Adopt(Terminal terminal) : MachineAdminCommand(terminal, "/machines/adopt")
    {
        private readonly Argument<uint> _node = new("NODE") { Description = "The ID of the node whose state is correct", CustomParser = WholeNumber.From(1u) };

        protected override Command Define() =>
            new("adopt", "Resume a halted state machine from one node's state; the other nodes discard theirs") { Name, _node };

        protected override MachineAdminRequest CreateRequest(ParseResult parsed) => new(parsed.GetValue(Name)!, NodeId: parsed.GetValue(_node));

        protected override int Show(ParseResult parsed, byte[] body) =>
            PrintLine($"{parsed.GetValue(Name)} continues with the state of node {parsed.GetValue(_node)}");
    }

    private sealed class SkipEvent(Terminal terminal) : MachineAdminCommand(terminal, "/machines/skip-event")
    {
        private readonly Argument<string> _handler = HandlerArgument();
        private readonly Argument<string> _position = new("POSITION") { Description = "The position of the event that the handler is processing" };

        protected override Command Define() => new("skip-event", "Skip the event on which an event handler keeps failing") { Name, _handler, _position };

        protected override MachineAdminRequest CreateRequest(ParseResult parsed) =>
            new(parsed.GetValue(Name)!, Handler: parsed.GetValue(_handler), Position: parsed.GetValue(_position));

        protected override int Show(ParseResult parsed, byte[] body) =>
            PrintLine($"{parsed.GetValue(_handler)} of {parsed.GetValue(Name)} {(HasChanged(body) ? "continues without" : "is already past")} "
                + $"event {parsed.GetValue(_position)}");
    }

    private sealed class RemoveHandler(Terminal terminal) : MachineAdminCommand(terminal, "/machines/remove-handler")
    {
        private readonly Argument<string> _handler = HandlerArgument();

        protected override Command Define() =>
            new("remove-handler", "Discard the events that are retained for a handler that the application no longer registers") { Name, _handler };

        protected override MachineAdminRequest CreateRequest(ParseResult parsed) => new(parsed.GetValue(Name)!, Handler: parsed.GetValue(_handler));

        protected override int Show(ParseResult parsed, byte[] body) => HasChanged(body)
            ? PrintLine($"{parsed.GetValue(Name)} discarded the pending events of {parsed.GetValue(_handler)}")
            : Terminal.Fail(ExitCode.No,
                $"{parsed.GetValue(Name)} has no such event handler; `dengine machine show {parsed.GetValue(Name)}` lists its handlers");

        protected override int ExitCodeOf(byte[] body) => HasChanged(body) ? ExitCode.Done : ExitCode.No;
    }
}
