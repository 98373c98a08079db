using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials.BareRaft;
using DEngine.Simulation.Trials.RaftParts;

namespace DEngine.Simulation.Tests.Trials;

/// <summary>The trials that fail by a <see cref="RaftRule"/> pass on the engine, and fail on a part that is set up wrongly or meddled with.</summary>
public sealed class RaftTrialTests
{
    private static readonly NodeId N1 = new(1);

    [Fact]
    public void The_engine_passes_the_trials_of_elections_and_replication()
    {
        for (ulong seed = 1; seed <= 50; seed++)
        {
            var random = new DeterministicRandom(seed);
            PeerGateTrial.Run(random);
            PeerConnectionsTrial.Run(random);
            OtherClusterTrial.Run(random);
            ReadQueueTrial.Run(random);
            ForwardedCopiesTrial.Run(random);
            PeerProgressTrial.Run(random);
            DepartureTrial.Run(random);
            BareRaftTrial.Run(random);
        }
    }

    [Fact]
    public void A_gate_that_believes_a_new_life_at_once_fails() => Red("IDN", draw => PeerGateTrial.Run(draw, new PeerGate(TimeSpan.Zero)));

    [Fact]
    public void A_connection_that_is_never_forgotten_fails()
    {
        var connections = new PeerConnections<object>();
        connections.Add(N1, default, new object(), []);
        Red("IDN", draw => PeerConnectionsTrial.Run(draw, connections));
    }

    [Fact]
    public void A_majority_of_other_nodes_than_the_listed_fails() => Red("IDN", draw => OtherClusterTrial.Run(draw, _ => new OtherCluster(new Membership(N1))));

    [Fact]
    public void A_read_that_was_not_asked_for_fails() => Red("WAIT", draw =>
    {
        var queue = new ReadQueue();
        queue.Add(default, TimeSpan.Zero);
        ReadQueueTrial.Run(draw, queue);
    });

    [Fact]
    public void A_first_copy_that_is_taken_for_a_later_one_fails() => Red("OWN", draw =>
    {
        var copies = new ForwardedCopies();
        copies.Note(N1, 4, term: 1);
        ForwardedCopiesTrial.Run(draw, copies);
    });

    [Fact]
    public void A_window_that_is_too_wide_fails() => Red("LIM", draw => new PeerProgressTrial(draw, new PeerProgress(N1, new RaftOptions())).Run());

    [Fact]
    public void A_leader_that_keeps_a_silent_node_too_long_fails() =>
        Red("MEM", draw => new DepartureTrial(draw, new ProgressTracker(N1, new RaftOptions())).Run());

    [Fact]
    public void A_node_that_begins_a_term_without_a_cause_fails() =>
        RedAfter<PassEnd>("TERM: role and term", bench => bench.Raft.OnStaleTerm(bench.From, new StaleTerm(bench.Raft.Term + 1), bench.Now));

    [Fact]
    public void A_node_that_takes_itself_for_removed_without_a_cause_fails() => RedAfter<PassEnd>(
        "IDN: a node takes its directory",
        bench => bench.Raft.OnIdentityNotice(N1, new IdentityNotice(1, default, default, new LogPosition(99, 99)), bench.Now));

    [Fact]
    public void A_leader_that_forgets_a_sound_peer_fails() =>
        RedAfter<FrameHead>("IDN: a leader forgets", bench => bench.Raft.ProgressOf(bench.From)?.BeginLife(bench.Raft.Log.LastIndex + 1));

    [Fact]
    public void A_follower_that_blames_a_correct_leader_fails() =>
        RedAfter<Append>("WORD: what no correct leader", bench => bench.Raft.Refuse(bench.From, ImpossibleWord.StolenAnswer, 0, 0));

    [Fact]
    public void A_leader_that_overlooks_an_answer_fails() =>
        RedAfter<HeartbeatResponse>("ACC: a member that answers", bench => bench.Raft.ProgressOf(bench.From)?.HeardAt = null);

    [Fact]
    public void A_leader_that_hands_over_unasked_fails() =>
        RedAfter<HeartbeatResponse>("TERM: a leader hands over", bench => bench.Raft.TransferLeadership(NodeId.None, bench.Now));

    [Fact]
    public void A_lease_by_an_answer_that_has_not_come_fails() => RedAfter<PassEnd>("LEASE: a lease lasts", bench =>
    {
        foreach (PeerProgress peer in bench.Raft.Peers)
            bench.Raft.OnHeartbeatResponse(peer.Id, new HeartbeatResponse(bench.Raft.Term, bench.Raft.Round, peer.Identity), bench.Now);
    });

    private static void RedAfter<TInput>(string promise, Action<RaftBench> meddle) => Red(promise, draw => new BareRaftTrial(draw, bench =>
    {
        if (bench.Input is TInput) meddle(bench);
    }).Run());

    private static void Red(string promise, Action<Chooser> trial) => Assert.Contains(Enumerable.Range(1, 500), seed =>
        Record.Exception(() => trial(new Chooser(new DeterministicRandom((ulong)seed)))) is ViolationException broken
        && broken.Message.StartsWith(promise, StringComparison.Ordinal));
}
