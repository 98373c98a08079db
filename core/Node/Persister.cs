using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;

namespace DEngine.Core.Nodes;

/// <summary>
/// Submits each pass's batch to the disk, and holds the messages that depend on it, such as votes and acknowledgments, until it is durable (D1).
/// </summary>
internal sealed class Persister(RaftNode raft, IPersistence disk, MessageSender sender)
{
    private readonly Stack<PersistBatch> _spareBatches = new();
    private readonly Queue<(long Ticket, PersistBatch Batch)> _submitted = new();
    private readonly HeldPromises _held = new();

    /// <summary>The number of messages that are waiting for the disk.</summary>
    public int HeldCount => _held.Count;

    /// <summary>
    /// Submits Raft's batch, which must not be empty. <see cref="LogWork"/> writes it, and its ticket returns through <see cref="Node.OnPersisted"/>.
    /// </summary>
    public void Submit()
    {
        raft.SealPersist();
        PersistBatch batch = raft.Effects.Persist;
        _submitted.Enqueue((batch.Ticket, batch));
        raft.Effects.Persist = _spareBatches.TryPop(out PersistBatch? spare) ? spare : new PersistBatch();
        disk.Submit(batch);
    }

    /// <summary>
    /// Holds this pass's messages that depend on the disk, such as votes and acknowledgments, under the latest ticket, which covers everything that is now in
    /// memory. Then sends those whose ticket is durable.
    /// </summary>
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
