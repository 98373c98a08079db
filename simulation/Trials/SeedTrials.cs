using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Trials.BareRaft;
using DEngine.Simulation.Trials.LogFiles;
using DEngine.Simulation.Trials.LogWriting;
using DEngine.Simulation.Trials.Loops;
using DEngine.Simulation.Trials.Members;
using DEngine.Simulation.Trials.RaftParts;
using DEngine.Simulation.Trials.Recovery;
using DEngine.Simulation.Trials.Replay;
using DEngine.Simulation.Trials.Snapshots.Files;
using DEngine.Simulation.Trials.Snapshots.Nodes;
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
        // The log, as a start reads it.
        Try(10, 1, SegmentTrial.Run);
        Try(11, 1, ForgedLogTrial.Run);
        Try(12, 1, LogLivesTrial.Run);
        Try(13, 1, SparseLogTrial.Run);
        Try(14, 1, FormatTrial.Run);
        Try(15, 1, RaftLogTrial.Run);

        // The log, as it is written.
        Try(20, 1, LogLifeTrial.Run);
        Try(21, 1, LogLifeTrial.Run);
        Try(22, 0.5, VoteCopyTrial.Run);
        Try(23, 0.5, IdentityTrial.Run);
        Try(24, 0.5, DirectoryPartsTrial.Run);
        Try(25, 0.25, MemoryLogTrial.Run);
        Try(26, 0.5, LogBooksTrial.Run);

        // Snapshots.
        Try(30, 1, SnapshotWorkTrial.Run);
        Try(31, 1, SnapshotFileTrial.Run);
        Try(33, 1, SnapshotPaceTrial.Run);
        Try(34, 1, SnapshotDueTrial.Run);
        Try(35, 1, SnapshotRoleTrial.Run);

        // Recovery.
        Try(40, 1, LossTrial.Run);
        Try(41, 1, ReturnTrial.Run);
        Try(42, 1, CountingTrial.Run);
        Try(43, 1, PutBackTrial.Run);
        Try(44, 1, GapTrial.Run);
        Try(45, 1, JoiningTrial.Run);

        // Elections and replication.
        Try(50, 1, PeerGateTrial.Run);
        Try(51, 1, PeerConnectionsTrial.Run);
        Try(52, 1, OtherClusterTrial.Run);
        Try(53, 1, ReadQueueTrial.Run);
        Try(54, 1, ForwardedCopiesTrial.Run);
        Try(55, 1, PeerProgressTrial.Run);
        Try(56, 1, DepartureTrial.Run);
        Try(57, 1, BareRaftTrial.Run);

        // The loop and its disk work.
        Try(60, 1, InboxTrial.Run);
        Try(61, 1, LogLoopTrial.Run);
        Try(62, 1, SnapshotLoopTrial.Run);
        Try(63, 1, NodeLoopTrial.Run);

        // Members and state machines.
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

        // A trial keeps the number of its stream, so that a new one changes no other.
        void Try(int stream, double chance, Trial trial)
        {
            DeterministicRandom random = new Draws(seed).Of(Concern.PartTrials, stream, round);
            if (random.Chance(chance)) trial(random);
        }
    }
}
