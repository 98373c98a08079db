using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Turns a kind of fault into scenario steps, and performs them. It randomly decides which nodes are affected, how severely and for how long. A "strike"
/// is a fault that is injected right after a critical event at a node (a "moment"), and an "echo" delivers old messages again.
/// </summary>
internal sealed class FaultStepGenerator(RunPlan plan, SimulatedWorld world)
{
    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(1);

    private readonly MembershipStepGenerator _members = new(plan, world);
    private readonly PartLossGenerator _parts = new(plan, world);
    private readonly DirectoryStepGenerator _directories = new(plan, world);
    private readonly ForgeryGenerator _forgeries = new(plan, world);
    private readonly CorruptionStepGenerator _corruption = new(plan, world);
    private readonly LossGenerator _losses = new(plan, world);
    private readonly SuccessorCrashGenerator _successors = new(plan, world);
    private readonly SecondFaultGenerator _secondFaults = new(plan, world, new LossGenerator(plan, world));
    private readonly BusyDiskFaultGenerator _busyDisks = new(plan, world, new LossGenerator(plan, world));
    private int? _divergedNode;
    private int? _lastIsolatedNode;
    private int? _nodeWithFailedDirectorySync;

    public void Generate(FaultKind kind, ref DeterministicRandom random)
    {
        int node = kind == FaultKind.PowerLoss ? PickWriting(ref random) : PickNode(ref random);
        TimeSpan duration = DrawDuration(ref random);
        switch (kind)
        {
            case FaultKind.Crash:
                world.Perform(new CrashStep(node, Unsynced.Stays, DrawDowntime(ref random)));
                break;
            case FaultKind.Stop:
                GenerateStop(PickFull(node, ref random), ref random);
                break;
            case FaultKind.PowerLoss:
                // A file name whose directory sync failed may be visible now, and disappear with the power loss.
                if (_nodeWithFailedDirectorySync is { } unnamed && random.Chance(0.7)) (node, _nodeWithFailedDirectorySync) = (unnamed, null);
                world.Perform(new CrashStep(node, GenerateUnsynced(node, ref random), DrawDowntime(ref random)));
                break;
            case FaultKind.PowerLossOfAll:
                // Either power returns everywhere at the same time, or the machines are switched on one after another.
                bool isTogether = random.Chance(0.3);
                for (int i = 0; i < plan.NodeCount; i++)
                    world.Perform(new CrashStep(i, GenerateUnsynced(i, ref random), isTogether ? duration : DrawDowntime(ref random)));
                break;
            case FaultKind.CrashInPass:
                world.Perform(new CrashInPassStep(node, random.Between(1, 12), duration));
                break;
            case FaultKind.Echo:
                world.Perform(GenerateEcho(node, ref random));
                break;
            case FaultKind.Transfer:
                world.Perform(new TransferStep(node, random.Chance(0.5) ? -1 : (int)random.Next(plan.NodeCount)));
                break;
            case FaultKind.WrongEffect:
                // Only one node diverges in a run, because two might be as many as the remaining nodes.
                if (world.CanDoWithout(_divergedNode ?? node)) world.Perform(new WrongEffectStep(_divergedNode ??= node));
                break;
            case FaultKind.Membership:
                if (_members.Generate(ref random) is { } change) world.Perform(change);
                break;
            case FaultKind.Wipe:
                if (world.MayWipe(node)) world.Perform(new WipeStep(node, DrawDowntime(ref random)));
                break;
            case FaultKind.Directory:
                _directories.Perform(DrawDowntime);
                break;
            case FaultKind.GiveUp:
                _losses.GiveUp(node, ref random);
                break;
            case FaultKind.SecondFault:
                _secondFaults.Perform(node, ref random);
                break;
            case FaultKind.Unreadable:
                _busyDisks.MakeUnreadable(node, ref random);
                break;
            case FaultKind.FullAtWork:
                _busyDisks.Fill(node, ref random);
                break;
            case FaultKind.Forge:
                _forgeries.Perform();
                break;
            case FaultKind.Partition or FaultKind.Isolate or FaultKind.OneLink or FaultKind.OneWay or FaultKind.PartialMesh:
            case FaultKind.Clog or FaultKind.Stall:
                GenerateNetworkFault(kind, node, duration, ref random);
                break;
            case FaultKind.Pause or FaultKind.Slow or FaultKind.ClockJump or FaultKind.ClockRate:
                GenerateTimingFault(kind, node, duration, ref random);
                break;
            case FaultKind.CrashAtDisk or FaultKind.DiskHang or FaultKind.DiskFull or FaultKind.WriteError or FaultKind.SyncError or FaultKind.BitRot:
            case FaultKind.Damage or FaultKind.CrashAtName or FaultKind.PartLoss:
                GenerateDiskFault(kind, node, duration, ref random);
                break;
            default:
                throw new InvalidOperationException($"unknown fault {kind}");
        }
    }

    /// <summary>
    /// Injects a fault at a node at a critical moment. The node crashes, is isolated or is paused, or the network heals, or old messages are replayed.
    /// </summary>
    public void GenerateStrike(Moment moment, int node, ref DeterministicRandom random)
    {
        TimeSpan duration = DrawDuration(ref random);
        switch (moment)
        {
            case Moment.Campaign when random.Chance(0.35):
                // End the fault just when the other nodes have reacted to it.
                world.Perform(new HealStep());
                return;
            case Moment.Campaign when random.Chance(0.5) && !plan.Faults.SparesProcesses:
                // A node that is asked for its vote has just restarted.
                world.Perform(new CrashStep((int)random.Next(plan.NodeCount), Unsynced.Stays, DrawDowntime(ref random)));
                return;
            case Moment.HandOver when random.Chance(0.4):
                // The node does not learn which node has taken over.
                world.Perform(new CutStep(Shapes.Isolate(plan.NodeCount, node), duration));
                return;
            case Moment.Start when random.Chance(0.5) && !plan.Faults.SparesProcesses:
                // The node crashes again at one of its first writes.
                GenerateDiskFault(FaultKind.CrashAtDisk, node, DrawDowntime(ref random), ref random);
                return;
            case Moment.Start when random.Chance(0.5):
                // Replay responses to the requests of the node's previous incarnation.
                MessageKind response = random.Chance(0.5) ? MessageKind.ReadIndexResponse : MessageKind.ForwardedResult;
                world.Perform(new EchoStep(node, (int)random.Between(1, Echoes.FramesKeptPerKind), (int)random.Between(1, 8), response));
                return;
            case Moment.Conflict when plan.Disk.Flush is not null && !plan.Faults.SparesProcesses && random.Chance(0.6):
                // The node's earlier entries are synced, but those that it has acknowledged since are not.
                world.Perform(new CrashStep(node, GenerateUnsynced(node, ref random), random.Between(Shortest, plan.Node.Raft.ElectionTimeoutMin / 3)));
                return;
            case Moment.Sending when _busyDisks.TryStrikeTransfer(node, ref random):
                return;
            case Moment.Sending when MayCorrupt(node) && random.Chance(0.7):
                world.Perform(GenerateCorruption(node, inSnapshots: true, ref random));
                return;
            case Moment.Lacking when random.Chance(0.8):
                // The current leader, which may have just been notified of the loss, receives what that node had sent before it restarted.
                world.Perform(GenerateReplay(world.LeaderOr(node), MessageKind.AppendAccepted, ref random));
                return;
            case Moment.Recovered or Moment.Follows or Moment.Restored when random.Chance(0.7):
                world.Perform(GenerateReplay(node, MessageKind.AppendRequest, ref random));
                return;
            case Moment.Ended or Moment.Received:
                world.Perform(new CrashStep(node, GenerateUnsynced(node, ref random), DrawDowntime(ref random)));
                return;
            case Moment.Outrun:
                RejectWrites(node, duration, ref random);
                return;
            case Moment.Saved:
                bool corrupts = plan.Faults.WeightOf(FaultKind.Damage) > 0 && random.Chance(0.5);
                GenerateDiskFault(corrupts ? FaultKind.Damage : FaultKind.CrashAtName, node, duration, ref random);
                return;
            case Moment.Cleaning:
                GenerateCleaningFault(node, duration, ref random);
                return;
            case Moment.Halt:
            case Moment.ArchiveJob or Moment.Timer or Moment.Call when random.Chance(0.3):
                // The successor does the same work, while the old leader keeps running and finishes its own.
                world.Perform(new TransferStep(node, -1));
                return;
            case Moment.ReadIndex when random.Chance(0.5):
                // The leader and the requesting node stay connected, and the other nodes continue without them.
                int leader = world.LeaderOr(node);
                world.Perform(new CutStep(Shapes.Between(plan.NodeCount, i => i == node || i == leader), duration));
                world.Perform(GenerateReplay(leader, MessageKind.ReadIndexRequest, ref random));
                return;
            case Moment.Elected:
                if (_members.Generate(node, ref random) is { } asked) world.Perform(asked);
                return;
            case Moment.Change when _members.GenerateStrike(node, duration, ref random) is { } strike:
                world.Perform(strike);
                return;
            default:
                if (moment is Moment.ClientGivesUp or Moment.ClientRestarts) GenerateAbandonedRequestFault(node, duration, ref random);
                else GenerateStrike(node, duration, ref random);
                return;
        }
    }

    /// <summary>Injects a fault during a page cleaning, when the old pages are still needed and the new one is not durable yet.</summary>
    private void GenerateCleaningFault(int node, TimeSpan duration, ref DeterministicRandom random)
    {
        ReadOnlySpan<FaultKind> kinds = [FaultKind.CrashAtName, FaultKind.CrashAtDisk, FaultKind.DiskFull, FaultKind.SyncError];
        if (random.Chance(0.3)) world.Perform(new CrashStep(node, GenerateUnsynced(node, ref random), DrawDowntime(ref random)));
        else if (MayCorrupt(node) && random.Chance(0.3)) world.Perform(GenerateCorruption(node, inSnapshots: false, ref random));
        else GenerateDiskFault(kinds[(int)random.Next(kinds.Length)], node, duration, ref random);
    }

    /// <summary>
    /// Injects a fault that affects a request which a client has abandoned. The request is at the node that the client asked or at the leader, or a copy of it
    /// arrives only now.
    /// </summary>
    private void GenerateAbandonedRequestFault(int asked, TimeSpan duration, ref DeterministicRandom random)
    {
        int leader = world.LeaderOr(asked);
        if (random.Chance(0.2)) world.Perform(GenerateReplay(leader, MessageKind.ForwardedCommand, ref random));
        else GenerateStrike(random.Chance(0.5) ? leader : asked, duration, ref random);
    }

    private void GenerateStrike(int node, TimeSpan duration, ref DeterministicRandom random)
    {
        switch (plan.Faults.SparesProcesses ? random.Between(4, 9) : random.Next(14))
        {
            case 0:
                world.Perform(new CrashStep(node, Unsynced.Stays, DrawDowntime(ref random)));
                break;
            case 1:
                world.Perform(new CrashStep(node, GenerateUnsynced(node, ref random), DrawDowntime(ref random)));
                break;
            case 2:
                Generate(FaultKind.PowerLossOfAll, ref random);
                break;
            case 3:
                world.Perform(new CrashInPassStep(node, random.Between(1, 6), duration));
                break;
            case 4:
                world.Perform(new PauseStep(node, duration));
                break;
            case 7 or 11:
                Generate(FaultKind.Stall, ref random);
                break;
            case 8:
                // The cut links are restored at this very moment.
                world.Perform(new HealStep());
                break;
            case 9:
                world.Perform(GenerateEcho(node, ref random));
                break;
            case 10:
                GenerateDiskFault(FaultKind.CrashAtDisk, node, duration, ref random);
                break;
            case 5 or 6:
                world.Perform(new CutStep(Shapes.Isolate(plan.NodeCount, node, bridge: (int)random.Next(plan.NodeCount)), duration));
                break;
            default:
                world.Perform(new CutStep(Shapes.Isolate(plan.NodeCount, node), duration));
                break;
        }
    }

    public EchoStep GenerateEcho(int node, ref DeterministicRandom random)
    {
        // TimeoutNow is rare, and it is the one message that overrides all others.
        if (plan.Faults.WeightOf(FaultKind.Transfer) > 0 && random.Chance(0.25))
            return new EchoStep(node, (int)random.Between(1, 3), 1, MessageKind.TimeoutNow);
        if (random.Chance(0.5))
        {
            MessageKind kind = NetworkPlan.PeerKinds[(int)random.Next(NetworkPlan.PeerKinds.Length)];
            return new EchoStep(node, (int)random.Between(1, 16), (int)random.Between(1, 4), kind);
        }

        int back = (int)random.Between(1, Echoes.FramesKept);
        return new EchoStep(node, back, (int)random.Between(1, Math.Min(back, 24)));
    }

    /// <summary>
    /// Returns a step that replays all retained messages of one kind, usually <paramref name="favourite"/>, or all retained messages of any kind.
    /// </summary>
    public static EchoStep GenerateReplay(int node, MessageKind favourite, ref DeterministicRandom random)
    {
        if (random.Chance(0.2)) return new EchoStep(node, Echoes.FramesKept, Echoes.FramesKept);
        MessageKind kind = random.Chance(0.5) ? favourite : NetworkPlan.PeerKinds[(int)random.Next(NetworkPlan.PeerKinds.Length)];
        return new EchoStep(node, Echoes.FramesKeptPerKind, Echoes.FramesKeptPerKind, kind);
    }

    private void GenerateStop(int node, ref DeterministicRandom random)
    {
        // Hang the disk for longer than a shutdown waits for it, so that something is still unwritten at the end.
        if (random.Chance(0.2)) world.Perform(new DiskHangStep(node, plan.Node.Raft.ElectionTimeoutMin * random.Between(7, 10), DiskPart.Log));
        _successors.BeforeStop(node);
        world.Perform(new StopStep(node, DrawDowntime(ref random)));
    }

    private void GenerateNetworkFault(FaultKind kind, int node, TimeSpan duration, ref DeterministicRandom random)
    {
        int nodes = plan.NodeCount;
        switch (kind)
        {
            case FaultKind.Partition:
                long sides = random.Next(1L << nodes);
                world.Perform(new CutStep(Shapes.Between(nodes, i => (sides >> i & 1) != 0), duration));
                break;
            case FaultKind.Isolate:
                int bridge = random.Chance(0.4) ? (int)random.Next(nodes) : -1;
                world.Perform(new CutStep(Shapes.Isolate(nodes, node, bridge), duration));
                _lastIsolatedNode = node;
                if (plan.Faults.HangsWhenAlone > 0 && random.Chance(plan.Faults.HangsWhenAlone))
                    world.Perform(new DiskHangStep(node, duration + DrawDuration(ref random), DiskPart.Log));

                // Make its log extend beyond the snapshot that it receives when it is reconnected.
                if (plan.Faults.Moments[(int)Moment.Received] > 0 && world.Nodes[node].IsLeader)
                    world.Perform(new ProposeStep(node, (int)random.Between(20, 150)));
                break;
            case FaultKind.OneLink:
                world.Perform(new CutStep(Shapes.OneLink(node, (int)random.Next(nodes)), duration));
                break;
            case FaultKind.OneWay:
                world.Perform(new CutStep(random.Chance(0.5) ? Shapes.IncomingLinks(nodes, node) : Shapes.OutgoingLinks(nodes, node), duration));
                break;
            case FaultKind.PartialMesh:
                world.Perform(new CutStep(Shapes.AtRandom(nodes, 0.1 + (0.6 * random.NextDouble()), ref random), duration));
                break;
            case FaultKind.Stall:
                world.Perform(new ClogStep(random.Next(4) switch
                {
                    0 => Shapes.IncomingLinks(nodes, node),
                    1 => Shapes.OutgoingLinks(nodes, node),
                    _ => Shapes.Isolate(nodes, node),
                }, duration));
                break;
            default:
                // Swizzle: each link is blocked for a different duration, so that the links are released in a different order.
                foreach (Link link in Shapes.AtRandom(nodes, 0.5, ref random))
                    world.Perform(new ClogStep([link], DrawDuration(ref random)));
                break;
        }
    }

    private void GenerateTimingFault(FaultKind kind, int node, TimeSpan duration, ref DeterministicRandom random)
    {
        world.Perform(kind switch
        {
            FaultKind.Pause => new PauseStep(node, duration),
            FaultKind.Slow => new SlowStep(node, (int)random.Between(2, 100), duration),
            FaultKind.ClockJump => new ClockJumpStep(node, random.Between(Shortest, plan.Faults.DurationMax * 2)),
            _ => new ClockRateStep(node, random.Chance(0.4) ? 0 : 0.3 + (2.2 * random.NextDouble()), duration),
        });
    }

    private void GenerateDiskFault(FaultKind kind, int node, TimeSpan duration, ref DeterministicRandom random)
    {
        int count = (int)random.Between(1, 8);
        switch (kind)
        {
            case FaultKind.CrashAtDisk:
                DiskFaultKind crash = DiskFaultKind.CrashBefore + (byte)random.Next(3);
                world.Perform(new DiskFaultStep(node, crash, null, count, (int)random.Next(1 << 20), duration));
                break;
            case FaultKind.CrashAtName:
                world.Perform(CorruptionStepGenerator.CrashAtName(node, DrawDowntime(ref random), ref random));
                break;
            case FaultKind.Damage:
                _corruption.Perform(node, ref random);
                break;
            case FaultKind.PartLoss:
                if (!plan.Faults.RotsEverywhere) node = plan.Faults.RottingNode;
                if (_losses.MayCorrupt(node)) _parts.Perform(node, DrawDowntime);
                break;
            case FaultKind.DiskHang:
                world.Perform(new DiskHangStep(node, duration, plan.Faults.HangsInParts ? (DiskPart)random.Next(3) : DiskPart.Whole));
                break;
            case FaultKind.DiskFull:
                GenerateDiskFullFault(node, count, duration, ref random);
                break;
            case FaultKind.WriteError:
                world.Perform(new DiskFaultStep(node, DiskFaultKind.IoError, null, count, 0, duration));
                break;
            case FaultKind.SyncError:
                // A directory sync happens with every new file, so fail the next one or the one after it.
                bool isDirectorySync = random.Chance(0.3);
                if (isDirectorySync) _nodeWithFailedDirectorySync = node;
                DiskOperationKind sync = isDirectorySync ? DiskOperationKind.SyncDirectory : DiskOperationKind.Sync;
                if (isDirectorySync) count = 1 + (count % 2);
                world.Perform(new DiskFaultStep(node, DiskFaultKind.IoError, sync, count, 0, duration, IsDropped: random.Chance(0.5)));
                break;
            default:
                // A node that was cut off may have entries that no other node has.
                int rotting = plan.Faults.RotsEverywhere ? node : plan.Faults.RottingNode;
                if (plan.Faults.RotsAtEnd > 0 && _lastIsolatedNode is { } alone && random.Chance(0.7)) rotting = alone;
                if (!_losses.MayCorrupt(rotting)) break;
                world.Perform(GenerateCorruption(rotting, inSnapshots: false, ref random));
                if (plan.Faults.RotsAgain) CorruptAgain(rotting, ref random);
                break;
        }
    }

    /// <summary>Rejects several consecutive writes, so that a request to drop entries arrives while older entries are still waiting for space.</summary>
    private void RejectWrites(int node, TimeSpan duration, ref DeterministicRandom random)
    {
        for (long left = random.Between(1, 5); left > 0; left--)
            world.Perform(new DiskFaultStep(node, DiskFaultKind.Full, DiskOperationKind.Write, 1, (int)random.Next(1 << 20), duration));
    }

    /// <summary>Restarts a corrupted node, so that a startup finds some corruption, and more is added while it is being repaired.</summary>
    private void CorruptAgain(int node, ref DeterministicRandom random)
    {
        bool seeksGaps = plan.Faults.RotsAtEnd > 0;
        for (long more = random.Between(seeksGaps ? 1 : 0, 2); more > 0; more--)
        {
            world.Perform(new CrashStep(node, Unsynced.Stays, random.Between(Shortest, plan.Node.Raft.ElectionTimeoutMin / 3)));
            if (!seeksGaps || random.Chance(0.2)) world.Perform(GenerateCorruption(node, inSnapshots: false, ref random));
        }
    }

    private bool MayCorrupt(int node) =>
        plan.Faults.WeightOf(FaultKind.BitRot) > 0 && (plan.Faults.RotsEverywhere || node == plan.Faults.RottingNode) && _losses.MayCorrupt(node);

    /// <summary>
    /// Generates a corruption. In the order of a disk's contents, the snapshots come first and the end of the log comes last (<see cref="DiskFaults.Locate"/>).
    /// </summary>
    private NodeStep GenerateCorruption(int node, bool inSnapshots, ref DeterministicRandom random)
    {
        if (world.Nodes[node] is { Node: not null, Pages: { } pages } && pages.LocateValue(0) is not null && random.Chance(0.7))
        {
            if (random.Chance(0.4)) return new BadSectorStep(node, random.Next(1000), random.Chance(0.5) ? 0 : 512);
            return new BitRotStep(node, random.Next(1000), random.Chance(0.2) ? 0 : (int)random.Between(2, 30), IsInValue: true);
        }

        if (!inSnapshots && plan.Faults.RotsAtEnd > 0 && random.Chance(plan.Faults.RotsAtEnd))
            return new BitRotStep(node, long.MaxValue - random.Next(long.MaxValue >> (int)random.Between(3, 6)), (int)random.Between(2, 60));
        long where = random.Next(inSnapshots ? long.MaxValue >> 4 : long.MaxValue);
        return new BitRotStep(node, where, random.Chance(0.5) ? 0 : (int)random.Between(2, 600));
    }

    /// <summary>Makes a disk full, either for a while or for one write, part of which has already been written when it is rejected.</summary>
    private void GenerateDiskFullFault(int node, int count, TimeSpan duration, ref DeterministicRandom random)
    {
        long freeSpace = random.Next(3) switch
        {
            0 => 0,
            1 => random.Between(0, 512),
            _ => random.Between(0, 16384),
        };
        if (random.Chance(0.5))
        {
            // A new file name needs space in the directory.
            int kept = (int)random.Next(1 << 20);
            DiskOperationKind rejected = random.Chance(0.7) ? DiskOperationKind.Write
                : random.Chance(0.7) ? DiskOperationKind.Rename : DiskOperationKind.Create;
            world.Perform(new DiskFaultStep(node, DiskFaultKind.Full, rejected, count, kept, duration));
            return;
        }

        if (plan.Faults.SparesProcesses || random.Chance(0.5))
        {
            world.Perform(new DiskFullStep(node, freeSpace, duration));
            return;
        }

        // Reject the write in progress and stop the node. No space becomes free before the node must have exited.
        node = PickWriting(ref random);
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax;
        world.Perform(new DiskFullStep(node, random.Next(200), duration + (timeout * 8) + (plan.Disk.LatencyMax * 100)));
        world.Queue.FirstAfter(random.Between(new TimeSpan(1), timeout), new SimulationEvent(EventKind.FullStops, Number: node));
    }

    /// <summary>
    /// Returns a random duration. Any length is possible, but it favors durations so short that a process is hardly missed, and those after which elections are
    /// just beginning.
    /// </summary>
    private TimeSpan DrawDuration(ref DeterministicRandom random)
    {
        RaftOptions raft = plan.Node.Raft;
        return random.Next(10) switch
        {
            < 2 => random.Between(Shortest, raft.ElectionTimeoutMin / 3),
            < 5 => random.Between(raft.ElectionTimeoutMin * 0.7, raft.ElectionTimeoutMax * 1.4),
            _ => random.Between(Shortest, plan.Faults.DurationMax),
        };
    }

    private TimeSpan DrawDowntime(ref DeterministicRandom random) =>
        random.Chance(plan.Faults.QuickRestarts) ? random.Between(Shortest, plan.Node.Raft.ElectionTimeoutMin / 3) : DrawDuration(ref random);

    private int PickNode(ref DeterministicRandom random)
    {
        int any = (int)random.Next(plan.NodeCount);
        return random.Chance(plan.Faults.LeaderBias) ? world.LeaderOr(any) : any;
    }

    /// <summary>Picks a node whose disk is busy, if one is found within a few tries. For any other node, a power loss is the same as a process crash.</summary>
    private int PickWriting(ref DeterministicRandom random)
    {
        int node = PickNode(ref random);
        for (int more = 2; more > 0 && !world.Nodes[node].DiskWorker.IsBusy; more--) node = PickNode(ref random);
        return node;
    }

    /// <summary>Usually picks a node whose disk is full, if there is one, and otherwise <paramref name="node"/>.</summary>
    private int PickFull(int node, ref DeterministicRandom random)
    {
        if (random.Chance(0.3)) return node;
        foreach (SimulatedNode other in world.Nodes)
        {
            if (other.Node is { IsStorageFull: true }) return other.Position;
        }

        return node;
    }

    /// <summary>
    /// Randomly decides what a power loss does to unsynced writes. They are torn half of the time, because a log that survives that survives the other cases
    /// too.
    /// </summary>
    private Unsynced GenerateUnsynced(int node, ref DeterministicRandom random) =>
        _losses.Survivable(node, random.Chance(0.5) ? Unsynced.Shuffled : Unsynced.Lost + (byte)random.Next(2));
}
