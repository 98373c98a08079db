using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Trials.BareRaft;
using DEngine.Simulation.Trials.LogFiles;
using DEngine.Simulation.Trials.LogWriting;
using DEngine.Simulation.Trials.Loops;
using DEngine.Simulation.Trials.Members;
using DEngine.Simulation.Trials.RaftParts;
using DEngine.Simulation.Trials.StateMachines;

namespace DEngine.Simulation.Trials;

/// <summary>
/// Parts of the engine that a run drives alone, beside its cluster, into states that a cluster reaches too seldom. A trial depends on nothing but its random
/// numbers, and throws <see cref="Invariants.ViolationException"/> when its part breaks a promise.
/// </summary>
internal static class SeedTrials
{
    private delegate void Trial(DeterministicRandom random);

    /// <param name="seed">The run's.</param>
    /// <param name="round">Each gives other trials.</param>
    public static void Run(ulong seed, int round)
    {
        // The log, as a start reads it: streams from 10.
        Try(10, 1, Replay.SegmentTrial.Run);
        Try(11, 1, Replay.ForgedLogTrial.Run);
        Try(12, 1, Replay.LogLivesTrial.Run);
        Try(13, 1, Replay.SparseLogTrial.Run);
        Try(14, 1, Replay.FormatTrial.Run);
        Try(15, 1, Replay.RaftLogTrial.Run);

        // The log, as it is written: from 20.
        Try(20, 1, LogLifeTrial.Run);
        Try(21, 1, LogLifeTrial.Run);
        Try(22, 0.5, VoteCopyTrial.Run);
        Try(23, 0.5, IdentityTrial.Run);
        Try(24, 0.5, DirectoryPartsTrial.Run);
        Try(25, 0.25, MemoryLogTrial.Run);
        Try(26, 0.5, LogBooksTrial.Run);

        // Snapshots: from 30.
        Try(30, 1, Snapshots.Files.SnapshotWorkTrial.Run);
        Try(31, 1, Snapshots.Files.SnapshotFileTrial.Run);
        Try(33, 1, Snapshots.Nodes.SnapshotPaceTrial.Run);
        Try(34, 1, Snapshots.Nodes.SnapshotDueTrial.Run);
        Try(35, 1, Snapshots.Nodes.SnapshotRoleTrial.Run);

        // Recovery: from 40.
        Try(40, 1, Recovery.LossTrial.Run);
        Try(41, 1, Recovery.ReturnTrial.Run);
        Try(42, 1, Recovery.CountingTrial.Run);
        Try(43, 1, Recovery.PutBackTrial.Run);
        Try(44, 1, Recovery.GapTrial.Run);
        Try(45, 1, Recovery.JoiningTrial.Run);

        // Elections and replication: from 50.
        Try(50, 1, PeerGateTrial.Run);
        Try(51, 1, PeerConnectionsTrial.Run);
        Try(52, 1, OtherClusterTrial.Run);
        Try(53, 1, ReadQueueTrial.Run);
        Try(54, 1, ForwardedCopiesTrial.Run);
        Try(55, 1, PeerProgressTrial.Run);
        Try(56, 1, DepartureTrial.Run);
        Try(57, 1, BareRaftTrial.Run);

        // The loop and its disk work: from 60.
        Try(60, 1, InboxTrial.Run);
        Try(61, 1, LogLoopTrial.Run);
        Try(62, 1, SnapshotLoopTrial.Run);
        Try(63, 1, NodeLoopTrial.Run);

        // Members and state machines: from 70.
        Try(70, 1, OptionsTrial.Run);
        Try(71, 0.5, MembershipTrial.Run);
        Try(72, 1, LeaderTrial.Run);
        Try(73, 0.2, AddressTrial.Run);
        Try(74, 0.8, OrderClientTrial.Run);
        Try(75, 1, ComparisonTrial.Run);
        Try(76, 0.3, ApplierTrial.Run);
        Try(77, 0.5, TreeTrial.Run);
        Try(78, 0.5, MachineSetTrial.Run);
        Try(79, 0.3, StateShapeTrial.Run);
        Try(80, 0.5, RoundTripTrial.Run);
        Try(81, 0.05, JsonMachineTrial.Run);

        void Try(int stream, double chance, Trial trial)
        {
            DeterministicRandom random = new Draws(seed).Of(Concern.PartTrials, stream, round);
            if (random.Chance(chance)) trial(random);
        }
    }
}
