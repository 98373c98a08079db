using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>
/// A state machine halts on a node when its code fails there. These tests cover when a halt keeps n1 from reporting that it is ready, which
/// depends on whether the log shows that n2 and n3 have halted or restarted too.
/// </summary>
public sealed class HaltWatchTests : IDisposable
{
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(2);
    private static readonly Membership Members = new([new NodeId(1), new NodeId(2), new NodeId(3)]);

    private readonly StateMachineSet _set = new(store: null, new NamedStateMachine("till", new Till())) { Node = new NodeId(1) };
    private readonly HashSet<uint> _down = [];
    private readonly HaltWatch _watch;
    private long _index;
    private TimeSpan _now;

    public HaltWatchTests()
    {
        _set.OnMembers(Members);
        _watch = new HaltWatch(_set, GracePeriod);
        for (uint node = 1; node <= 3; node++) Start(node, starts: 1);
    }

    private Replica Replica => _set.Find("till")!;

    public void Dispose() => _set.Dispose();

    [Fact]
    public void A_node_that_halts_in_its_replay_is_not_ready_at_any_moment()
    {
        Send(nameof(Poison));
        Assert.False(IsReady());
        _watch.IsAnnounced = true;
        Assert.False(IsReady());
        _now += 10 * GracePeriod;
        Assert.False(IsReady());
    }

    [Fact]
    public void Halts_and_restarts_from_before_a_nodes_startup_do_not_make_it_ready()
    {
        Send(nameof(Poison));
        Assert.False(IsReady());
        Report(2, isHalted: true);
        Start(3, starts: 2);
        _ = IsReady();
        Report(2, isHalted: false);
        Start(3, starts: 3);
        _watch.IsAnnounced = true;
        Assert.False(IsReady());
    }

    [Fact]
    public void A_command_that_halts_all_nodes_leaves_them_ready_at_every_moment_even_after_one_is_repaired()
    {
        HaltWhileRunning();
        Report(2, isHalted: true);
        Assert.True(IsReady());
        Report(3, isHalted: true);
        Assert.True(IsReady());
        _now += 10 * GracePeriod;
        Report(2, isHalted: false);
        Assert.True(IsReady());
    }

    [Fact]
    public void A_node_that_halts_alone_while_it_runs_is_not_ready_once_the_others_could_have_reported()
    {
        HaltWhileRunning();
        _now += GracePeriod;
        Assert.False(IsReady());
    }

    [Fact]
    public void A_member_that_was_down_when_all_others_halted_leaves_them_ready_even_when_it_returns_with_a_fix()
    {
        _down.Add(3);
        HaltWhileRunning();
        Report(2, isHalted: true);
        _now += GracePeriod;
        Assert.True(IsReady());
        _down.Clear();
        Start(3, starts: 2);
        Assert.True(IsReady());
    }

    [Fact]
    public void A_started_node_is_not_ready_before_it_has_compared_its_replayed_state()
    {
        ReplayAgreedState();
        _watch.IsAnnounced = true;
        Assert.True(Replica.IsRunning);
        Assert.False(IsReady());
    }

    [Fact]
    public void Later_comparisons_leave_a_node_ready()
    {
        _watch.IsAnnounced = true;
        Assert.True(IsReady());
        ReplayAgreedState();
        Assert.True(IsReady());
        _now += GracePeriod;
        Assert.True(IsReady());
    }

    [Fact]
    public void A_peers_state_does_not_make_a_node_ready_whose_code_has_failed_in_its_replay()
    {
        FailInReplayAndTakePeersState();
        _now += 100 * GracePeriod;
        Send(nameof(Sell));
        Assert.False(IsReady());

        // A moment in which the node reaches no other member does not make it ready either.
        _down.UnionWith([2, 3]);
        _ = IsReady();
        _down.Clear();
        Assert.False(IsReady());
    }

    [Fact]
    public void A_node_that_halted_while_running_is_ready_again_with_a_peers_state()
    {
        HaltWhileRunning();
        _now += GracePeriod;
        Assert.False(IsReady());
        TakePeersState();
        Assert.True(IsReady());
    }

    [Fact]
    public void A_node_with_a_peers_state_is_ready_when_a_second_node_of_three_may_be_in_the_same_situation()
    {
        FailInReplayAndTakePeersState();
        Start(2, starts: 2);
        Assert.True(IsReady());
    }

    [Fact]
    public void A_node_that_stays_halted_is_not_made_ready_by_the_restart_of_one_other_member()
    {
        Send(nameof(Poison));
        Assert.False(IsReady());
        _watch.IsAnnounced = true;
        Assert.False(IsReady());
        Start(2, starts: 2);
        Assert.False(IsReady());
        Report(2, isHalted: true);
        Assert.True(IsReady());
    }

    [Fact]
    public void A_command_that_an_operator_has_skipped_is_not_held_against_the_code()
    {
        Send(nameof(Poison));
        long poison = _index;
        Assert.False(IsReady());
        Report(2, isHalted: true);
        Apply(new MachineControl.Skip("till", poison).ToBytes());
        Report(2, isHalted: false);
        RunAgain();
        _watch.IsAnnounced = true;
        Assert.True(IsReady());
    }

    private void FailInReplayAndTakePeersState()
    {
        Send(nameof(Poison));
        Assert.False(IsReady());
        _watch.IsAnnounced = true;
        Assert.False(IsReady());
        TakePeersState();
        Assert.False(IsReady());
    }

    private void TakePeersState()
    {
        Replica.OnFetched(MachineImage.Initial(_index));
        RunAgain();
    }

    private void RunAgain()
    {
        _set.Publish(_index);
        using MachineJob build = Replica.BeginJob(snapshot: default)!;
        build.Finish();
        Replica.OnJobDone(build);
        while (Replica.HasStepsToTake) Replica.CatchUp();
        Assert.True(Replica.IsRunning);
    }

    private void ReplayAgreedState()
    {
        Send(nameof(Sell));
        Apply(new MachineControl.Check("till", WithState: true).ToBytes());
        var agreed = new MachineStep(StepKind.StateAgreed, new ApplyContext(_index + 1), Subject: _index++, Digest: 7, Shape: Replica.Code!.Shape);
        Replica.Take(agreed);
    }

    private void HaltWhileRunning()
    {
        _watch.IsAnnounced = true;
        Assert.True(IsReady());
        Send(nameof(Poison));
        Assert.NotNull(Replica.Fault);
        Assert.True(IsReady());
    }

    private bool IsReady() => _watch.FindLoneHalt(Members, hasLeader: true, member => !_down.Contains(member.Value), _now) is null;

    private void Start(uint node, uint starts) => Apply(new MachineControl.Announce(new NodeId(node), new Announcement(starts, _set.LocalMachines)).ToBytes());

    private void Report(uint node, bool isHalted) => Apply(new MachineControl.Report("till", new NodeId(node), isHalted ? Replica.Fault : null).ToBytes());

    private void Send(string message) => Apply(new ServiceCommand.Call(message, "", "{}"u8.ToArray(), IsRemote: false).Encode(Replica.Prefix).Span);

    private void Apply(ReadOnlySpan<byte> command) =>
        _set.Apply(new ApplyContext(++_index) { Level = FeatureLevel.Newest, History = 7, DateMs = 1 }, command, new ArrayBufferWriter<byte>());

    private sealed record Sell : ICommand<int>;

    private sealed record Poison : ICommand<int>;

    private sealed class Till : ReplicatedService<int>
    {
        public Till()
            : base(0)
        {
            AddCommand<Sell, int>((sold, _, _) => (sold + 1, sold + 1));
            AddCommand<Poison, int>((_, _, _) => throw new InsufficientExecutionStackException());
        }
    }
}
