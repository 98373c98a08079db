using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;

namespace DEngine.Simulation.Trials.Loops;

/// <content>What the node gives to its disks, and what their threads report. No snapshot is ever saved.</content>
internal sealed partial class NodeLoopTrial : IPersistence, ISnapshotPort
{
    private readonly Queue<(long Ticket, PersistBatch Batch)> _submitted = new();
    private readonly HashSet<PersistBatch> _batches = [];
    private int _submittedMax;
    private long _reportedTicket;
    private long _free = long.MaxValue;
    private bool _isSaving;

    public void Submit(PersistBatch batch)
    {
        _submitted.Enqueue((batch.Ticket, batch));
        _submittedMax = Math.Max(_submittedMax, _submitted.Count);
        _batches.Add(batch);
        Require(_batches.Count <= _submittedMax + 1, "has a node that does not use its batches again");
        Require(batch.FullBelow >= _raft.Log.Bytes, "has a node that keeps no room for its next snapshot");
    }

    public void Submit(SnapshotRequest request)
    {
        if (request is not SnapshotRequest.Save save) return;
        save.Capture.Dispose();
        _isSaving = true;
    }

    private void JudgeBatches()
    {
        while (_submitted.TryPeek(out (long Ticket, PersistBatch Batch) oldest) && oldest.Ticket <= _raft.DurableTicket)
            Require(_submitted.Dequeue().Batch.Ticket != oldest.Ticket, "has a node that holds on to a batch which is durable");
        Require(_node.HeldPromises >= 0 && (_submitted.Count > 0 || _node.HeldPromises == 0), "has a node that miscounts its promises");
    }

    private void DrawDiskReports()
    {
        if (_reportedTicket < _raft.LastTicket)
        {
            long ticket = _reportedTicket = _random.Chance(0.7) ? _raft.LastTicket : _reportedTicket + 1;
            Arrive(null, () => _body.PostDurable(ticket), () => Require(_raft.DurableTicket == ticket, "loses a ticket"));
        }

        if (_random.Chance(_node.IsStorageFull ? 0.3 : 0.02)) ReportFull(!_node.IsStorageFull);
        if (_random.Chance(_free < long.MaxValue ? 0.3 : 0.04))
        {
            long free = _random.Chance(0.5) ? long.MaxValue : _raft.Log.Bytes + (Grain * _random.Next(30));
            Arrive(null, () => _body.PostRoom(free), () => _free = free);
        }

        if (_random.Chance(0.03)) ReportScrub(_random.Next(_raft.Log.LastIndex + 1));
        if (_isSaving && _random.Chance(0.3)) ReportNotSaved();
    }

    private void ReportFull(bool isFull) => Arrive(
        _events.Clear,
        () => _body.PostDiskFull(isFull),
        () => Require(_node.IsStorageFull == isFull && _events.Contains(new LogRoomChange(isFull)), "does not tell whether the disk is full"));

    private void ReportScrub(long damagedThrough) => Arrive(
        null,
        () =>
        {
            int length = _inbox.Load.Length;
            _body.PostScrubbed(new ScrubStep(1, EndsPass: false, DropThrough: damagedThrough));
            Require(damagedThrough > 0 || _inbox.Load.Length == length, "is woken for a scrub that has found nothing");
        },
        () => Require(_raft.DropDue >= damagedThrough, "does not tell the node of damage"));

    private void ReportNotSaved()
    {
        var result = new SnapshotResult.NotSaved();
        _isSaving = false;
        Arrive(
            _events.Clear,
            () => _body.PostSnapshot(result),
            () => Require(_events.Contains(result) && _node.SaveSnapshot(), "does not tell what has become of a snapshot"));
    }
}
