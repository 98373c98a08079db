using System.Runtime.InteropServices;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Output;

/// <summary>Sends all of a node's Raft messages. It checks each message against the node's current state, encodes it, and passes it to the network.</summary>
/// <param name="raft">The sender's state.</param>
/// <param name="network">The network that sends the frames.</param>
/// <param name="addresses">Keeps the links that frames need, or null if the network needs no addresses.</param>
internal sealed class MessageSender(RaftNode raft, INetwork network, AddressBook? addresses = null)
{
    private readonly FrameBuffer _frame = new();
    private readonly List<Entry> _omitted = [];

    /// <summary>
    /// The append request that is encoded in the frame buffer, or the default if the buffer holds something else. A leader never changes its entries within its
    /// term, so the encoded bytes stay valid.
    /// </summary>
    private AppendRequest _framed;
    private DirectoryStamp _sentStamp;

    /// <summary>Sends everything in the outbox, in order.</summary>
    public void Send(Outbox outbox) => outbox.SendAll(this);

    /// <summary>Sends a message, unless its term is over. A message that no correct node would send violates an invariant, and stops the node.</summary>
    public void Send<TMessage>(NodeId to, in TMessage message, Attachment attachment = default)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        TermRule rule = message.SentIn;
        Invariant.Holds(to != raft.Id, "a node does not send a message to itself");
        Invariant.Holds(rule.First <= raft.Term, "a message's term does not exceed the node's term (M1)", rule.First, raft.Term);
        if (rule.IsOnly && rule.First != raft.Term) return;
        AppendRequest framed = default;
        switch (message)
        {
            case AppendRequest append when raft.ProgressOf(to) is { IsWitness: true }:
                attachment = WithoutData(append);
                break;
            case AppendRequest append when append.Previous.Index < raft.Log.Base.Index:
                // The peer may have been removed from the membership later in the same pass.
                if (append.EntryCount == 0) break;
                if (raft.ProgressOf(to)?.Block is not { } block) return;
                attachment = EntriesOf(block, append.Previous, append.EntryCount);
                break;
            case AppendRequest append:
                framed = append;
                if (append != _framed) attachment = EntriesOf(raft.Log, append.Previous, append.EntryCount);
                break;
            case FillAnswer { EntryCount: > 0 } witnessed when attachment.Entries.IsEmpty:
                // A leader may have changed the witness's log later in the same pass.
                if (!raft.Log.Contains(witnessed.Previous) || !raft.Log.Contains(new LogPosition(witnessed.Anchor.Term, witnessed.Anchor.Index - 1))) return;
                attachment = EntriesOf(raft.Log, witnessed.Previous, witnessed.EntryCount);
                break;
            case Heartbeat { CommitIndex: var commit }:
                Invariant.Holds(commit <= raft.CommitIndex, "a heartbeat's commit index does not exceed the leader's", commit, raft.CommitIndex);
                break;
        }

        // Peers at the same log position are sent the same bytes, which are encoded only once.
        if (framed == default || framed != _framed)
        {
            _frame.Reset();
            MessageEncoder.Write(_frame, message, attachment);
            _framed = framed;
        }

        if (!raft.Membership.IsMember(to)) addresses?.Keep(to);
        ref readonly DirectoryStamp stamp = ref raft.Stamp;
        if (stamp != _sentStamp) network.SetDirectory(_sentStamp = stamp);
        if (message is Heartbeat { Round: not 0 } or HeartbeatResponse) network.SendAhead(to, _frame.WrittenSpan);
        else network.Send(to, _frame.WrittenSpan);
    }

    private Attachment WithoutData(scoped in AppendRequest append)
    {
        _omitted.Clear();
        for (int i = 1; i <= append.EntryCount; i++)
        {
            Entry entry = raft.Log[append.Previous.Index + i];
            _omitted.Add(RaftNode.IsSentToWitnessInFull(entry) ? entry : entry with { Kind = EntryKind.Omitted, Payload = default });
        }

        return new Attachment(CollectionsMarshal.AsSpan(_omitted));
    }

    private static Attachment EntriesOf(RaftLog log, LogPosition previous, int count)
    {
        Invariant.Holds(log.Contains(previous), "the entry that precedes an append is in the log", previous, log.Last);
        Invariant.Holds(previous.Index + count <= log.LastIndex, "an append sends only entries that are in the log");
        if (count == 0) return default;
        log.Range(previous.Index + 1, count, out ReadOnlySpan<Entry> first, out ReadOnlySpan<Entry> second);
        return new Attachment(first, second);
    }
}
