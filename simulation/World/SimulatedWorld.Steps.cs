using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Identity;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World;

/// <summary>Performs steps (faults, client operations and operator actions) on the world, and ends the safety phase, in which faults are injected.</summary>
internal sealed partial class SimulatedWorld
{
    private readonly FinalState[] _plannedAftermaths;
    private long _faults;
    private long? _faultsWhenSettled;

    /// <summary>Whether the safety phase is over, so that no more faults affect a quorum.</summary>
    public bool IsSettled { get; private set; }

    /// <summary>The time that every command of a state machine takes, while a <see cref="LastingFaults.SlowdownRun"/> slows them down.</summary>
    public TimeSpan? CommandTime { get; set; }

    /// <summary>Returns the position of the leader with the highest term, or <paramref name="other"/> if there is no leader.</summary>
    public int LeaderOr(int other)
    {
        int found = other;
        long term = -1;
        foreach (SimulatedNode node in _nodes)
        {
            if (!node.IsLeader || node.Node!.Raft.Term <= term) continue;
            found = node.Position;
            term = node.Node.Raft.Term;
        }

        return found;
    }

    /// <summary>Whether any clock has jumped or changed its rate.</summary>
    public bool HasClockFault { get; private set; }

    /// <summary>Records a step and applies it now, unless it is a random fault that the fault model forbids. Call it only between events.</summary>
    public void Perform(Step step)
    {
        if (!IsScripted && !Model.Permits(step)) return;
        Recording?.Steps.Add(new TimedStep(Queue.Now, step));
        PerformUnrecorded(step);
    }

    /// <summary>Applies a step without recording it. Use it for a step that a replay performs by itself.</summary>
    public void PerformUnrecorded(Step step)
    {
        Watcher?.OnStep(Queue.Now, step);
        _trace.Add((ulong)Queue.Now.Ticks ^ ((ulong)(uint)step.Subject << 48));
        switch (step)
        {
            case OperationStep operation:
                _clients[operation.Client].Begin(operation);
                break;
            case RestartClientStep restart:
                _clients[restart.Client].Restart();
                break;
            case WireStep wire:
                if (Wires.Break(wire)) _faults++;
                break;
            case CutStep cut:
                Queue.After(cut.Duration, new SimulationEvent(EventKind.Heal, Number: Network.Cut(cut.Links)));
                _faults++;
                break;
            case ClogStep clog:
                Network.Clog(clog.Links, Queue.Now + clog.Duration);
                _faults++;
                break;
            case HealStep:
                Network.HealAll();
                break;
            case RuleStep rule:
                Network.Rules.Add(rule);
                _faults++;
                break;
            case PassStep pass:
                Network.Rules.Remove(pass.Links);
                break;
            case ReleaseStep release:
                Network.Rules.Release(release);
                break;
            case NodeStep ofNode:
                SimulatedNode node = _nodes[ofNode.Node];
                if (PerformWithBackups(node, ofNode) || PerformOnDisk(node, ofNode) || PerformOnMachine(node, ofNode) || PerformOnProcess(node, ofNode))
                    _faults++;
                Watcher?.OnNode(Queue.Now, node, EventKind.Fault);
                break;
            default:
                throw new InvalidOperationException($"unknown step {step}");
        }
    }

    /// <summary>Performs a step that affects a machine whether or not its process is running. Returns false if the step is of another kind.</summary>
    private bool PerformOnMachine(SimulatedNode node, NodeStep step)
    {
        switch (step)
        {
            case CrashStep crash:
                if (node.Node is not null) EndProcess(node, crash.Unsynced, crash.Down);
                else if (crash.Unsynced != Unsynced.Stays) node.Crash(crash.Unsynced);
                return true;
            case PartLossStep loss:
                if (node.Node is not null) EndProcess(node, Unsynced.Stays, loss.Down);
                LosePart(node, loss);
                return true;
            case WipeStep wipe:
                Wipe(node, wipe.Down);
                return true;
            case InstallStep install:
                Install(node, install.Level);
                return true;
            case ImageStep:
                node.TakeImage();
                return true;
            case RollbackStep rollback:
                RollBack(node, rollback);
                return true;
            case MisplaceStep misplace:
                Misplace(node, _nodes[misplace.From], misplace.Down);
                return true;
            case SwapStep swap:
                Swap(node, _nodes[swap.Other], swap.Down);
                return true;
            case ForeignDirectoryStep estrange:
                Replace(node, CreateForeignDirectory(estrange), estrange.Down);
                return true;
            case ReplaceStep replace:
                Operator.Replacements.Replace(node.Position, replace.Timeout);
                return true;
            case RestartStep:
                Queue.After(TimeSpan.Zero, new SimulationEvent(EventKind.Restart, node.Position));
                return false;
            case DiskFaultStep fault:
                node.Faults.Arm(fault);
                return true;
            case DiskHangStep hang:
                node.Hang(hang.Part, Queue.Now + hang.Duration);
                return true;
            case DiskFullStep full:
                node.LimitFreeSpace(full.FreeBytes);
                Queue.After(full.Duration, new SimulationEvent(EventKind.DiskSpaceRestored, Number: node.Position));
                return true;
            case BitRotStep bitRot:
                node.CorruptSyncedData(bitRot.Where, bitRot.Bytes, bitRot.IsInValue);
                return true;
            case BadSectorStep sector:
                node.AddBadSector(sector.Value, sector.Bytes);
                return true;
            case DamageStep corruption:
                node.Corrupt(corruption);
                return true;
            case EchoStep echo:
                Network.Echo(echo);
                return true;
            case ClockJumpStep jump:
                HasClockFault = true;
                node.Clock.Jump(Queue.Now, jump.By);
                node.OnClockChanged();
                return true;
            case ClockRateStep rate:
                HasClockFault = true;
                SetClockRate(node, rate.Rate);
                Queue.After(rate.Duration, new SimulationEvent(EventKind.ClockHeals, Number: node.Position));
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Performs a step that affects a running process. Returns whether it counts as a fault, which it does not if the process is not running.
    /// </summary>
    private bool PerformOnProcess(SimulatedNode node, NodeStep step)
    {
        if (node.Node is null || node.HasLeftLoop) return false;
        try
        {
            return PerformOnRunning(node, step);
        }
        catch (SimulatedCrashException)
        {
            // The response to an immediately rejected request is an effect, and the process may be scheduled to crash at that effect.
            EndProcess(node, Unsynced.Stays, node.DownTime());
            return true;
        }
    }

    private bool PerformOnRunning(SimulatedNode node, NodeStep step)
    {
        switch (step)
        {
            case StopStep stop:
                node.BeginStop(stop.Down);
                return true;
            case CrashInPassStep crash:
                node.CrashAtEffect(crash.Effects, crash.Down);
                return true;
            case PauseStep pause:
                node.PausedUntil = Queue.Now + pause.Duration;
                return true;
            case ResumeStep:
                node.PausedUntil = TimeSpan.Zero;
                foreach (SimulationEvent putOff in node.TakeDeferred()) Queue.After(TimeSpan.Zero, putOff);
                return false;
            case ProposeStep propose:
                node.Propose(propose.Count);
                return false;
            case MisdirectStep misdirect:
                node.Misdirect(misdirect);
                return true;
            case WrongEffectStep:
                Divergence.OnDiverging();
                Model.OnDiverging(node);
                node.Diverge();
                return true;
            case ForgeStep forge:
                Forge(node, forge);
                return true;
            case SendStep send:
                Send(node, send);
                return true;
            case RestartStep:
                return false;
            case AcceptLossStep:
                AcceptLoss(node);
                return false;
            case SuspectStep:
                if (node.PausedUntil <= Queue.Now) node.Suspect(node.Node!.Raft.Leader);
                return true;
            case UpgradeStep:
                if (node.PausedUntil <= Queue.Now) node.Upgrade();
                return false;
            case SaveSnapshotStep:
                node.SaveSnapshot();
                return false;
            case MembershipStep members:
                ChangeMembership(node, members);
                return true;
            case AdminRequestStep adminRequest:
                if (node.PausedUntil <= Queue.Now) node.SubmitAdminRequest(AdminRequestOf(adminRequest), adminRequest.Timeout);
                return true;
            case SlowStep slow:
                node.SlowDown(slow.Factor, Queue.Now + slow.Duration);
                return true;
            case ThreadReadStep read:
                node.ReadOnThread(read);
                return false;
            case ReadStormStep reads:
                node.AskForReads(reads.Count);
                return false;
            case TransferStep transfer:
                if (node.PausedUntil > Queue.Now) return true;
                node.TransferLeadership(transfer.Target < 0 ? NodeId.None : _nodes[transfer.Target].Id);
                if (node.IsLeader) OnMoment(node, Moment.HandOver);
                return true;
            default:
                throw new InvalidOperationException($"unknown step {step}");
        }
    }

    /// <summary>Sets the state in which a node is left when the safety phase ends, overriding the plan.</summary>
    public void LeaveAs(int node, FinalState aftermath) => _plannedAftermaths[node] = aftermath;

    /// <summary>
    /// Ends the safety phase. The faults of a quorum are healed, and the other nodes are left permanently as the plan specifies. From now on, the cluster must
    /// make progress.
    /// </summary>
    public void Settle()
    {
        IsSettled = true;
        _faultsWhenSettled = FaultCount;
        Contents.OnSettled(this);
        Network.Settle();
        Holders.Stop();
        Operator.Replacements.GiveUp();
        UpdateOutdated();
        Watcher?.OnSettled(Queue.Now);
        int mayBreak = Checker.CommittedMembership is null ? 0 : (_nodes.Length - 1) / 2;
        foreach (SimulatedNode node in _nodes)
        {
            // A node that is missing acknowledged data, or would be if it restarted now, does not count toward a quorum. A node that could not even start
            // counts as permanently down.
            node.InspectDisk();
            bool isMissingData = node.IsIncomplete || node.IsGivenUp || node.Finding != DiskFinding.Intact;
            if (node.Finding == DiskFinding.Unusable) node.FinalState = FinalState.Down;

            // A node that has stopped because its state diverged is permanently down too.
            if (isMissingData || node.FinalState == FinalState.Down) mayBreak--;
        }

        foreach (SimulatedNode node in _nodes)
        {
            if (node.FinalState == FinalState.Down || node.Finding != DiskFinding.Intact || node.IsIncomplete) continue;
            FinalState planned = _plannedAftermaths[node.Position];
            if (planned == FinalState.Whole || mayBreak <= 0 || !Model.PermitsPermanentFault(node, planned)) continue;
            mayBreak--;
            node.FinalState = planned;
        }

        foreach (SimulatedNode node in _nodes)
        {
            node.PreferredLeaders.Clear();
            ApplyAftermath(node);
            Watcher?.OnNode(Queue.Now, node, EventKind.Fault);
        }
    }

    private void ApplyAftermath(SimulatedNode node)
    {
        int nodes = _nodes.Length;
        node.Disarm();
        node.Disk.CapacityBytes = _plan.Disk.CapacityBytes;
        SetClockRate(node, node.Clock.NominalRate);
        if (node.FinalState == FinalState.Down)
        {
            node.Crash(Unsynced.Lost);
            return;
        }

        if (node.Node is null) Queue.After(TimeSpan.Zero, new SimulationEvent(EventKind.Restart, node.Position));
        switch (node.FinalState)
        {
            case FinalState.Deaf:
                Network.Cut(Nemesis.Shapes.IncomingLinks(nodes, node.Position));
                break;
            case FinalState.Mute:
                Network.Cut(Nemesis.Shapes.OutgoingLinks(nodes, node.Position));
                break;
            case FinalState.CutOff:
                Network.Cut(Nemesis.Shapes.Isolate(nodes, node.Position));
                break;
            case FinalState.OneLink:
                Network.Cut(Nemesis.Shapes.Isolate(nodes, node.Position, bridge: (node.Position + 1) % nodes));
                break;
            case FinalState.Frozen:
                node.PausedUntil = TimeSpan.MaxValue;
                break;
            case FinalState.DiskHangs:
                node.Hang(DiskPart.Whole, TimeSpan.MaxValue);
                break;
            default:
                break;
        }
    }

    private void StartNode(SimulatedNode node)
    {
        if (node.Node is not null || node.IsBroken || node.FinalState == FinalState.Down) return;
        DeterministicRandom random = _streams.Of(Concern.ClockOffset, node.Position, node.IncarnationNumber);
        node.Clock.Restart(Queue.Now, random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)));
        try
        {
            node.Start(StartupMembershipOf(node));
            if (node.FinalState == FinalState.Frozen) node.PausedUntil = TimeSpan.MaxValue;
            OnMoment(node, Moment.Start);
            if (node.IsIncomplete) OnMoment(node, Moment.Lacking);
        }
        catch (SimulatedCrashException)
        {
            EndProcess(node, Unsynced.Stays, node.DownTime());
        }
        catch (IOException full) when (full is DiskFullException || full.InnerException is DiskFullException)
        {
            // A disk that is too small does not heal. Without a pause, the node would restart endlessly at the same instant.
            EndProcess(node, Unsynced.Stays, _plan.Node.Raft.ElectionTimeoutMin, staysDownWhenSettled: true);
        }
        catch (WrongDirectoryException) when (node.Truth.Owner != node.Position)
        {
            // The node is not restarted until the wrong directory has been dealt with.
            node.Crash(Unsynced.Stays);
        }
        catch (InvalidDataException rejection)
        {
            OnDataTooNew(node, rejection.Message);
        }
        catch (IOException failure)
        {
            bool wasInjected = node.Faults.Fired is not null;
            if (!wasInjected) node.CheckFailedStartup(failure);
            node.IsBroken = !wasInjected;
            EndProcess(node, Unsynced.Stays, node.DownTime());
        }
    }

    /// <summary>Stops a node that has found that its state diverged. The node is not restarted, because its disk may lead to the same state.</summary>
    private void OnDiverged(SimulatedNode node, StateDivergedException reason)
    {
        Divergence.OnStopped(node, reason.Message);
        node.FinalState = FinalState.Down;
        EndProcess(node, Unsynced.Stays, TimeSpan.Zero);
    }

    /// <summary>Terminates a process, which may still have been starting, and schedules its restart.</summary>
    private void EndProcess(SimulatedNode node, Unsynced unsynced, TimeSpan down, bool staysDownWhenSettled = false)
    {
        _faults++;
        node.Crash(unsynced);
        if (node.IsBroken || node.FinalState == FinalState.Down) return;
        Queue.After(IsSettled && !staysDownWhenSettled && !node.Faults.AreReadsFailing ? TimeSpan.Zero : down,
            new SimulationEvent(EventKind.Restart, node.Position));
    }

    /// <summary>Handles a process that has shut down gracefully, and schedules its restart.</summary>
    private void OnStopped(SimulatedNode node)
    {
        Contents.Add(Quantity.CleanStops);
        TimeSpan down = node.FinishGracefulStop();
        if (node.FinalState != FinalState.Down) Queue.After(IsSettled ? TimeSpan.Zero : down, new SimulationEvent(EventKind.Restart, node.Position));
    }

    private void SetClockRate(SimulatedNode node, double rate)
    {
        node.Clock.SetRate(Queue.Now, rate);
        node.OnClockChanged();
    }
}
