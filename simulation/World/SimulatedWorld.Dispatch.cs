using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World;

/// <summary>Dispatches each event to the node, client or part of the world that it is for.</summary>
internal sealed partial class SimulatedWorld
{
    private void Dispatch(in SimulationEvent happened)
    {
        if (happened.Node < 0)
        {
            DispatchToWorld(happened);
            return;
        }

        SimulatedNode node = _nodes[happened.Node];
        if (happened.Kind == EventKind.Restart)
        {
            StartNode(node);
            Watcher?.OnNode(Queue.Now, node, happened.Kind);
            return;
        }

        bool isFrame = happened.Kind is EventKind.Deliver or EventKind.DeliverCorrupted;
        if (isFrame && Network.Loses(happened)) return;
        if (!node.Accepts(happened))
        {
            if (isFrame) Watcher?.OnLost(Queue.Now, happened.Number);
            else if (happened.Kind == EventKind.WireHandshake) Wires.Reject(happened.Number);
            else if (happened.Kind == EventKind.RequestArrives) Wires.OnUnknown(node, _requests[happened.Number].Wire);
            return;
        }

        if (isFrame && Network.Holds(happened)) return;

        if (IsDeferred(node, happened))
        {
            node.OnDelayed();
            return;
        }

        try
        {
            DispatchToNode(node, happened);
            if (node.DiskWorker.IsFinished) OnStopped(node);
        }
        catch (SimulatedCrashException)
        {
            EndProcess(node, Unsynced.Stays, node.DownTime());
            OnMoment(node, Moment.Ended);
        }
        catch (StorageDamagedException corruption)
        {
            if (!node.MayEncounterCorruption)
                throw new ViolationException($"PAGE {node.Id} exits because of corruption where there is none: {corruption.Message}");
            EndProcess(node, Unsynced.Stays, _plan.Node.Raft.ElectionTimeoutMin);
        }
        catch (StateDivergedException diverged)
        {
            OnDiverged(node, diverged);
        }
        catch (InvariantViolationException broken)
        {
            throw new ViolationException($"INV {node.Id}: {broken.Message}");
        }

        if (node.Node is { } running && !node.HasLeftLoop) CheckNode(node, running, isPass: happened.Kind == EventKind.Pump);
        Watcher?.OnNode(Queue.Now, node, happened.Kind);
    }

    private void CheckNode(SimulatedNode node, Node running, bool isPass)
    {
        SimulatedWorld home = node.Truth.Home;
        home.Checker.Check(node.Position, running);
        home.Levels.CheckEnd(node.Id, running.Raft.Log.Last, node.Release.Level);
        home.ReplicationProgress.Check(node.Position, running);
        if (isPass && running.Archive is not null) Archive!.Checker.AfterPass(node);
        if (isPass) home.Memberships.OnPass(node.Position, running);
        if (isPass && !node.IsWitness && !node.HasDiverged) ReadConsistencyChecker.CheckCounts(node.Branch, node.Id, running.Sessions, node.View());
        KeyLeases.Observe();
        Holders.Observe(node);
        AdminRequests.Observe(node);
        Administrators.Observe(node, isPass);
        Divergence.Observe(node);
        Limits.Observe(running);
        home.Rounds.Observe(node.Position, running);
        if (node.Turns.HasCommitted(running, out Moment moment)) OnMoment(node, moment);
        if (node.Turns.HasTurned(running, out moment)) OnMoment(node, moment);
    }

    private bool IsDeferred(SimulatedNode node, in SimulationEvent happened)
    {
        TimeSpan until = node.PausedUntil;
        TimeSpan hangsUntil = happened.Kind switch
        {
            EventKind.DiskDone or EventKind.FlushDue or EventKind.LogScrub => node.DiskWorker.HangsUntil,
            EventKind.SnapshotStep or EventKind.SnapshotScrub => node.SnapshotWorker.HangsUntil,
            _ => TimeSpan.Zero,
        };
        if (until > Queue.Now) node.EventsPaused++;
        if (hangsUntil > Queue.Now) node.JobsHung++;
        if (hangsUntil > until)
        {
            until = hangsUntil;
            if (until > Queue.Now) Contents.Add(Quantity.DiskWaits);
        }

        // A slow state machine blocks only the event loop, so disk events are not deferred. The loop receives all waiting inputs before its next pass, so
        // the pass is deferred one tick longer than the other events.
        bool isOfDisk = happened.Kind is EventKind.DiskDone or EventKind.FlushDue or EventKind.LogScrub or EventKind.SnapshotStep or EventKind.SnapshotScrub;
        if (!isOfDisk && until <= Queue.Now && node.BusyUntil > Queue.Now) until = node.BusyUntil + new TimeSpan(happened.Kind == EventKind.Pump ? 1 : 0);
        if (until <= Queue.Now) return false;
        if (until - Queue.Now >= Lasting.Forever / 2) node.Defer(happened);
        else Queue.At(until, happened);
        return true;
    }

    private void DispatchToNode(SimulatedNode node, in SimulationEvent happened)
    {
        switch (happened.Kind)
        {
            case EventKind.Deliver:
                Watcher?.OnArrived(Queue.Now, happened.Number);
                node.OnFrame(happened.From, happened.Frame!);
                break;
            case EventKind.DeliverCorrupted:
                Watcher?.OnLost(Queue.Now, happened.Number);
                node.OnCorruptedFrame(happened.From, happened.Frame!);
                break;
            case EventKind.PeerResets:
                node.Suspect(IdOf(happened.From));
                break;
            case EventKind.DiskDone:
                node.OnDiskDone();
                break;
            case EventKind.FlushDue:
                node.DiskWorker.OnWake();
                break;
            case EventKind.StopPoll:
                node.OnStopPoll();
                break;
            case EventKind.Checked:
                node.OnChecked(happened.Number);
                break;
            case EventKind.SnapshotStep:
                node.OnSnapshotStep();
                break;
            case EventKind.SnapshotResult:
                node.OnSnapshotResult();
                break;
            case EventKind.LogScrub:
                node.OnLogScrub();
                break;
            case EventKind.SnapshotScrub:
                node.OnSnapshotScrub();
                break;
            case EventKind.ArchiveResponds:
                node.OnArchiveResponse(Archive!.Take(happened.Number));
                break;
            case EventKind.ApplicationWakes:
                Transactions!.OnWake(happened.Number);
                break;
            case EventKind.DatabaseWorks:
                node.OnDatabaseDue();
                break;
            case EventKind.Wake:
                node.OnWake();
                break;
            case EventKind.Pump:
                node.OnPump();
                break;
            case EventKind.WireHandshake:
                Wires.Handshake(node, happened.Number);
                break;
            case EventKind.RequestArrives when _requests[happened.Number] is { Wire: > 0 and var wire } && !Wires.Delivers(wire):
                break;
            case EventKind.RequestArrives:
                _pending.Add(happened.Number, (node.Position, node.IncarnationNumber, Queue.Now));
                if (_requests[happened.Number] is { Kind: RequestKind.Command or RequestKind.Repetition } attempt)
                    Commands.Rejections.OnAttempt(happened.Number, attempt.Client, attempt.Payload.Span);
                node.OnRequest(happened.Number, _requests[happened.Number]);
                break;
            default:
                throw new InvalidOperationException($"{happened.Kind} is not for a node");
        }
    }

    private void DispatchToWorld(in SimulationEvent happened)
    {
        switch (happened.Kind)
        {
            case EventKind.ResponseArrives:
                _responses.Remove(happened.Number, out NodeResponse? response);
                _requests.Remove(happened.Number, out Request? request);
                if (request!.Wire > 0) Wires.OnResponse(request, response!);
                else _clients[request.Client].OnResponse(happened.Number, request, response!);
                break;
            case EventKind.OperatorAsks:
                Operator.Replacements.OnPollDue((int)happened.Number, happened.From);
                break;
            case EventKind.WireOpens:
                Wires.Open(happened.Number);
                break;
            case EventKind.WireCloses:
                Wires.Close(happened.Number);
                break;
            case EventKind.RouterWakes:
                _clients[happened.Number].Native!.OnWake();
                break;
            case EventKind.HolderWakes:
                Holders[happened.Number].OnWake();
                break;
            case EventKind.ArchiveWorks:
                Archive!.OnArrival(happened.Number);
                break;
            case EventKind.ClientWake:
                _clients[happened.Number].OnWake();
                break;
            case EventKind.Heal:
                Network.Heal((int)happened.Number);
                break;
            case EventKind.ClockHeals:
                SetClockRate(_nodes[happened.Number], _nodes[happened.Number].Clock.NominalRate);
                Watcher?.OnNode(Queue.Now, _nodes[happened.Number], happened.Kind);
                break;
            case EventKind.DiskSpaceRestored:
                _nodes[happened.Number].Disk.CapacityBytes = _plan.Disk.CapacityBytes;
                Watcher?.OnNode(Queue.Now, _nodes[happened.Number], happened.Kind);
                break;
            default:
                throw new InvalidOperationException($"{happened.Kind} is for a node");
        }
    }

    private void Decide(in SimulationEvent due)
    {
        switch (due.Kind)
        {
            case EventKind.Fault:
                ((SwarmNemesis)_nemesis).OnFault();
                break;
            case EventKind.NewLeaderFault:
                ((SwarmNemesis)_nemesis).OnNewLeaderFault((int)due.Number, due.From);
                break;
            case EventKind.Strike:
                ((SwarmNemesis)_nemesis).OnStrike((int)due.Number, due.From);
                break;
            case EventKind.BackgroundFault:
                BackgroundFaults.OnDue();
                break;
            case EventKind.ThreadReads:
                ((SwarmNemesis)_nemesis).OnThreadReads();
                break;
            case EventKind.FullStops:
                ((SwarmNemesis)_nemesis).StopNodeWithFullDisk((int)due.Number);
                break;
            case EventKind.BackupDue:
                ((SwarmNemesis)_nemesis).Backups.OnDue();
                break;
            case EventKind.ClientRestarts:
                ((SwarmNemesis)_nemesis).ClientRestarts.OnDue((int)due.Number);
                break;
            case EventKind.UpdateDue:
                ((SwarmNemesis)_nemesis).Updates.OnDue();
                break;
            case EventKind.WireBreaks:
                Wires.Strike(due.Number, isReset: due.From != 0);
                break;
            default:
                _clients[due.Number].BeginNext(due.From);
                break;
        }
    }
}
