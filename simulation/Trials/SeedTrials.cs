using DEngine.Protocol.Primitives;
using DEngine.Simulation.Excuses;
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
    /// <summary>A trial keeps the number of its stream, so that a new one changes no other.</summary>
    private static (int Stream, double Chance, Action<DeterministicRandom> Run)[] All(TrialExcuses excuses) =>
    [
        // The log, as a start reads it.
        (10, 1, SegmentTrial.Run),
        (11, 1, ForgedLogTrial.Run),
        (12, 1, random => LogLivesTrial.Run(random, excuses)),
        (13, 1, SparseLogTrial.Run),
        (14, 1, FormatTrial.Run),
        (15, 1, RaftLogTrial.Run),

        // The log, as it is written.
        (20, 1, LogLifeTrial.Run),
        (21, 1, LogLifeTrial.Run),
        (22, 0.5, VoteCopyTrial.Run),
        (23, 0.5, IdentityTrial.Run),
        (24, 0.5, DirectoryPartsTrial.Run),
        (25, 0.25, MemoryLogTrial.Run),
        (26, 0.5, LogBooksTrial.Run),
        (29, 0.25, SegmentFilesTrial.Run),

        // Snapshots.
        (30, 1, SnapshotWorkTrial.Run),
        (31, 1, SnapshotFileTrial.Run),
        (33, 1, SnapshotPaceTrial.Run),
        (34, 1, SnapshotDueTrial.Run),
        (35, 1, SnapshotRoleTrial.Run),

        // Recovery.
        (40, 1, LossTrial.Run),
        (41, 1, ReturnTrial.Run),
        (42, 1, CountingTrial.Run),
        (43, 1, PutBackTrial.Run),
        (44, 1, GapTrial.Run),
        (45, 1, JoiningTrial.Run),

        // Elections and replication.
        (50, 1, PeerGateTrial.Run),
        (51, 1, PeerConnectionsTrial.Run),
        (52, 1, OtherClusterTrial.Run),
        (53, 1, ReadQueueTrial.Run),
        (54, 1, ForwardedCopiesTrial.Run),
        (55, 1, PeerProgressTrial.Run),
        (56, 1, DepartureTrial.Run),
        (57, 1, BareRaftTrial.Run),

        // The loop and its disk work.
        (60, 1, InboxTrial.Run),
        (61, 1, LogLoopTrial.Run),
        (62, 1, SnapshotLoopTrial.Run),
        (63, 1, NodeLoopTrial.Run),

        // Members and state machines.
        (70, 1, OptionsTrial.Run),
        (71, 0.5, MembershipTrial.Run),
        (72, 1, LeaderTrial.Run),
        (73, 0.2, AddressTrial.Run),
        (74, 0.8, OrderClientTrial.Run),
        (75, 1, ComparisonTrial.Run),
        (76, 0.3, ApplierTrial.Run),
        (77, 0.5, TreeTrial.Run),
        (78, 0.5, MachineSetTrial.Run),
        (79, 0.3, StateShapeTrial.Run),
        (80, 0.5, RoundTripTrial.Run),
        (81, 0.05, JsonMachineTrial.Run),
    ];

    /// <param name="seed">The run's.</param>
    /// <param name="round">Each gives other trials.</param>
    /// <param name="excuses">The run's.</param>
    public static void Run(ulong seed, int round, TrialExcuses excuses)
    {
        foreach ((int stream, double chance, Action<DeterministicRandom> trial) in All(excuses))
        {
            DeterministicRandom random = new Draws(seed).Of(Concern.PartTrials, stream, round);
            if (random.Chance(chance)) trial(random);
        }
    }
}
