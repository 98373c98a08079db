using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;

namespace DEngine.Core.Nodes;

/// <summary>Gives the batch of each pass to the disk, and holds the promises that rest on it, such as votes and acknowledgements, until it is durable (D1).</summary>
internal sealed class Persister(RaftNode raft, IPersistence disk, MessageSender sender)
{
    private readonly Stack<PersistBatch> _spareBatches = new();
    private readonly Queue<(long Ticket, PersistBatch Batch)> _submitted = new();
    private readonly HeldPromises _held = new();

    /// <summary>Messages that wait for the disk.</summary>
    public int HeldCount => _held.Count;

    /// <summary>Submits Raft's batch, which is not empty. <see cref="LogWork"/> writes it, and its ticket returns through <see cref="Node.OnPersisted"/>.</summary>
    public void Submit()
    {
        raft.SealPersist();
        PersistBatch batch = raft.Effects.Persist;
        _submitted.Enqueue((batch.Ticket, batch));
        raft.Effects.Persist = _spareBatches.TryPop(out PersistBatch? spare) ? spare : new PersistBatch();
        disk.Submit(batch);
    }

    /// <summary>Holds this pass's promises under the latest ticket, which covers all that is in memory now. Sends the promises whose ticket is back.</summary>
    public void SendPromises()
    {
        _held.Add(raft.LastTicket, raft.Effects.AfterPersist);
        while (_submitted.TryPeek(out (long Ticket, PersistBatch Batch) done) && done.Ticket <= raft.DurableTicket)
        {
            _submitted.Dequeue();
            done.Batch.Reset();
            _spareBatches.Push(done.Batch);
        }

        while (_held.Due(raft.DurableTicket) is { } due)
        {
            sender.Send(due);
            _held.OnSent();
        }
    }
}
