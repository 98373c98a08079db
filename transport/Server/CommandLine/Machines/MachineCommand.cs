using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

internal sealed record MachinesAnswer(MachineAnswer[] Machines);

internal sealed record MachineAnswer(string Name, int Version, long ComparedIndex, string? Problem, MachineMemberAnswer[] Members);

internal sealed record MachineMemberAnswer(uint Id, int? Version, long? HaltedAt, string? Problem);

internal sealed record MachineOrder(string Name, long? Index = null, uint? NodeId = null);

internal sealed record MachineOrderAnswer(int? Version);

/// <summary><c>machine</c>: the state machines of an application that embeds the engine.</summary>
internal static class MachineCommand
{
    public static Command Build(Terminal terminal) => new("machine", "Look at an application's state machines, release a version, get past a halt")
    {
        new List(terminal).Build(),
        new Raise(terminal).Build(),
        new Skip(terminal).Build(),
        new Adopt(terminal).Build(),
    };

    private sealed class List(Terminal terminal) : ClusterCommand(terminal)
    {
        protected override Command Define() => new("list", "Show each state machine's version, and where it has halted; exit code 1 if one has");

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.GetAsync("/machines", cancellationToken);

        protected override int Show(ParseResult parsed, byte[] body)
        {
            MachineAnswer[] machines = Read(body);
            if (machines.Length == 0)
                Terminal.Out.WriteLine("this node has no state machine but the store");
            foreach (MachineAnswer machine in machines)
            {
                string state = machine.Problem is null ? "" : "; serves nothing at the node that was asked";
                Terminal.Out.WriteLine($"{machine.Name}: version {machine.Version}, compared up to entry {machine.ComparedIndex}{state}");
                foreach (MachineMemberAnswer member in machine.Members)
                {
                    string code = member.Version is { } version ? $"has version {version}" : "has not announced it";
                    Terminal.Out.WriteLine($"  node {member.Id} {code}{(member.HaltedAt is { } index ? $", halted at entry {index}" : "")}");
                }
                foreach (string problem in machine.Members.Select(member => member.Problem).Prepend(machine.Problem).OfType<string>().Distinct())
                    Terminal.Out.WriteLine($"  {problem}");
            }
            return Judge(body);
        }

        protected override int Judge(byte[] body) =>
            Read(body).Any(machine => machine.Problem is not null || machine.Members.Any(member => member.Problem is not null)) ? ExitCode.No : ExitCode.Done;

        private static MachineAnswer[] Read(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.MachinesAnswer)!.Machines;
    }

    private abstract class Order(Terminal terminal, string path) : ClusterCommand(terminal)
    {
        protected Argument<string> Name { get; } = new("NAME") { Description = "The state machine, as `dengine machine list` shows it" };

        protected abstract MachineOrder OrderOf(ParseResult parsed);

        protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
            cluster.PostAsync(path, JsonSerializer.SerializeToUtf8Bytes(OrderOf(parsed), ApiJson.Default.MachineOrder), cancellationToken);

        protected int Say(string line)
        {
            Terminal.Out.WriteLine(line);
            return ExitCode.Done;
        }
    }

    private sealed class Raise(Terminal terminal) : Order(terminal, "/machines/raise")
    {
        protected override Command Define() => new("raise", "Use the version that all members run; there is no way back") { Name };

        protected override MachineOrder OrderOf(ParseResult parsed) => new(parsed.GetValue(Name)!);

        protected override int Show(ParseResult parsed, byte[] body) =>
            Say($"{parsed.GetValue(Name)} is at version {JsonSerializer.Deserialize(body, ApiJson.Default.MachineOrderAnswer)!.Version}");
    }

    private sealed class Skip(Terminal terminal) : Order(terminal, "/machines/skip")
    {
        private readonly Argument<long> _entry = new("ENTRY") { Description = "The entry at which it has halted", CustomParser = WholeNumber.From(1L) };

        protected override Command Define() => new("skip", "Leave out, on all nodes, the command on which a state machine has halted") { Name, _entry };

        protected override MachineOrder OrderOf(ParseResult parsed) => new(parsed.GetValue(Name)!, Index: parsed.GetValue(_entry));

        protected override int Show(ParseResult parsed, byte[] body) => Say($"{parsed.GetValue(Name)} goes on without entry {parsed.GetValue(_entry)}");
    }

    private sealed class Adopt(Terminal terminal) : Order(terminal, "/machines/adopt")
    {
        private readonly Argument<uint> _node = new("NODE") { Description = "The node whose state is right", CustomParser = WholeNumber.From(1u) };

        protected override Command Define() => new("adopt", "Go on with one node's state of a halted state machine; the others lose theirs") { Name, _node };

        protected override MachineOrder OrderOf(ParseResult parsed) => new(parsed.GetValue(Name)!, NodeId: parsed.GetValue(_node));

        protected override int Show(ParseResult parsed, byte[] body) => Say($"{parsed.GetValue(Name)} goes on with the state of node {parsed.GetValue(_node)}");
    }
}
