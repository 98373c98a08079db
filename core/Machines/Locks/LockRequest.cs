using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>Identifies a process that uses a <see cref="WriteLock"/>.</summary>
/// <param name="Node">The node that the process runs.</param>
/// <param name="Process">A random number, which tells the process from the node's earlier ones.</param>
internal readonly record struct LockOwner(NodeId Node, ulong Process)
{
    public static LockOwner Read(BinaryReader reader) => new(new NodeId(reader.ReadUInt32()), reader.ReadUInt64());

    public void Write(BinaryWriter writer)
    {
        writer.Write(Node.Value);
        writer.Write(Process);
    }
}

/// <summary>What a <see cref="LockRequest"/> asks for. The values are stored in the log.</summary>
internal enum LockAction : byte
{
    /// <summary>Joins the queue.</summary>
    Acquire = 1,

    /// <summary>Shows that the holder is alive.</summary>
    Renew = 2,

    /// <summary>Ends another process's turn, because the sender has seen no renewal for a whole lease.</summary>
    Expire = 3,

    /// <summary>Ends the sender's turn, and may join the queue again.</summary>
    Release = 4,

    /// <summary>Accompanies the transactions of a <see cref="CommitCommand"/>, and renews the turn.</summary>
    Commit = 5,

    /// <summary>A commit that is also a release.</summary>
    FinalCommit = 6,
}

/// <summary>The kinds of turn for which a process joins the queue. The values are stored in the log.</summary>
[Flags]
internal enum LockWants : byte
{
    None = 0,

    /// <summary>A shared turn, for writes outside a transaction.</summary>
    Writes = 1,

    /// <summary>An exclusive turn.</summary>
    Transactions = 2,

    Both = Writes | Transactions,
}

/// <summary>A log entry's request to a <see cref="WriteLock"/>. Any request can be repeated, delayed or lost without harm to the data.</summary>
/// <param name="Action">What the sender asks for.</param>
/// <param name="Sender">The sending process.</param>
/// <param name="SentAt">The time on the sender's own clock. It means nothing to any other process.</param>
internal sealed record LockRequest(LockAction Action, LockOwner Sender, TimeSpan SentAt)
{
    /// <summary>The <see cref="WriteLock.Turn"/> that the sender holds.</summary>
    public long Turn { get; init; }

    /// <summary>The number of commits that precede this one in its turn.</summary>
    public int Sequence { get; init; }

    /// <summary>The <see cref="WriteLock.RenewedIndex"/> that the sender of an expiration has seen.</summary>
    public long RenewedIndex { get; init; }

    public LockWants Wants { get; init; }

    public bool IsCommit => Action is LockAction.Commit or LockAction.FinalCommit;

    public static LockRequest Read(BinaryReader reader) =>
        new(reader.ReadEnum<LockAction>(), LockOwner.Read(reader), new TimeSpan(reader.Read7BitEncodedInt64()))
        {
            Turn = reader.Read7BitEncodedInt64(),
            Sequence = reader.Read7BitEncodedInt(),
            RenewedIndex = reader.Read7BitEncodedInt64(),
            Wants = reader.ReadEnum<LockWants>(),
        };

    public void Write(BinaryWriter writer)
    {
        writer.Write((byte)Action);
        Sender.Write(writer);
        writer.Write7BitEncodedInt64(SentAt.Ticks);
        writer.Write7BitEncodedInt64(Turn);
        writer.Write7BitEncodedInt(Sequence);
        writer.Write7BitEncodedInt64(RenewedIndex);
        writer.Write((byte)Wants);
    }
}
