using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.Tests.Nodes.Scripted;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>A state machine's first command fixes its version, based on the releases that are announced before it in the log (U7).</summary>
public sealed class FirstCommandTests
{
    [Theory]
    [InlineData(2, null)]
    [InlineData(1, "MachinesUnannounced")]
    [InlineData(null, "MachinesUnannounced")]
    public void The_first_command_waits_while_an_unapplied_announcement_has_an_older_version_or_lacks_the_state_machine(int? version, string? cause)
    {
        using var set = new StateMachineSet(store: null, new NamedStateMachine("sum", new Sum(2)));
        using var restarted = new StateMachineSet(store: null, version is { } some ? [new NamedStateMachine("sum", new Sum(some))] : []);
        var node = new ScriptedNode(change: start => start with { StateMachine = set });
        node.Follow(leader: 2, term: 1);
        node.Append(ScriptedNode.Voters(3).With(FeatureLevel.Newest));
        node.Commit();
        node.PumpAndPersist();
        node.Elect();
        for (uint member = 2; member <= 3; member++) Announce(member, starts: 1, set);
        for (int round = 0; round < 3; round++) node.Acknowledge(2, 3);
        Assert.Null(RejectionOfCommand());

        Announce(3, starts: 2, restarted);
        node.PumpAndPersist();
        Assert.Equal(cause, RejectionOfCommand()?.Cause.ToString());

        void Announce(uint member, uint starts, StateMachineSet program) => node.Node.SubmitCommand(
            (10 * member) + starts, EntryKind.Command,
            CommandBuffer.Copy(new MachineControl.Announce(new NodeId(member), new(starts, program.LocalMachines)).ToBytes()).Fill(0, 0, 0), node.Now);

        Rejection? RejectionOfCommand() => node.Node.Machines!.RejectionOf(ClassifiedCommand.Of([.. set.Find("sum")!.Prefix, .. "1"u8]), node.Now);
    }

    private sealed class Sum(int version) : JsonStateMachine<int, int, int>(0, version)
    {
        protected override (int, int) Apply(int state, int command, ApplyContext context) => (state + command, state);
    }
}
