using DEngine.Core.Members;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Machines;

/// <summary>Node 1 has halted, because it is the first of three with a new SQLite library. While it is ready, it gets queries that it cannot serve.</summary>
public sealed class LibraryReadinessTests
{
    private static readonly MachineFault LacksLibrary = new(HaltKind.Library, 2, "");

    private readonly MachineRegistry _registry = new();
    private readonly LibraryReadiness _readiness = new();
    private uint _down;
    private TimeSpan _now;

    public LibraryReadinessTests()
    {
        _registry.OnMembers(new Membership([new NodeId(1), new NodeId(2), new NodeId(3)]));
        for (uint node = 1; node <= 3; node++) Announce(node, "old");
        _registry.OnFirstCommand("db", new ApplyContext(1));
        Announce(1, "new");
        _registry.Apply(new MachineControl.Report("db", new NodeId(1), LacksLibrary), new ApplyContext(3), []);
    }

    [Fact]
    public void The_node_is_ready_for_only_a_minute_if_no_other_is_updated_even_if_it_resumes_in_between()
    {
        Assert.True(IsReady(LacksLibrary));
        _now += TimeSpan.FromSeconds(59);
        _ = IsReady(fault: null);
        Assert.True(IsReady(LacksLibrary));
        _now += TimeSpan.FromSeconds(1);
        Assert.False(IsReady(LacksLibrary));
    }

    [Fact]
    public void The_node_is_not_ready_from_the_stop_of_the_next_voter_until_it_has_copied_the_state()
    {
        Assert.True(IsReady(LacksLibrary));
        _down = 2;
        Assert.False(IsReady(LacksLibrary));
        _down = 0;
        Announce(2, "new");
        Assert.False(IsReady(LacksLibrary));
    }

    [Fact]
    public void A_failure_of_the_new_code_still_stops_the_update() => Assert.False(IsReady(new MachineFault(HaltKind.Restore, 2, "")));

    private bool IsReady(MachineFault? fault) => _readiness.Tolerates(_registry, "db", new NodeId(1), fault, member => member.Value != _down, _now);

    private void Announce(uint node, string library) => _registry.OnAnnounce(new MachineControl.Announce(
        new NodeId(node), new Announcement(1, new(StringComparer.Ordinal) { ["db"] = MachineCode.None with { Library = library } })));
}
