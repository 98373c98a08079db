using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>The inputs of a node that are no messages and have no arguments.</summary>
internal enum RaftCall
{
    Start,
    Tick,
    Persist,
    Propose,
    Read,
    ReadByLease,
    AcceptLoss,
    SaveSnapshot,
    Compact,
    EndSnapshotRead,
    FillDisk,
    FreeDisk,
}

/// <summary>The end of a pass.</summary>
/// <param name="Unapplied">So many committed entries are not applied when its messages leave.</param>
/// <param name="IsHidden">The state may not be shown.</param>
/// <param name="Closes">The loop says that it has ended.</param>
/// <param name="Lately">What questions about the recent past ask for.</param>
internal sealed record PassEnd(int Unapplied, bool IsHidden, bool Closes, TimeSpan Lately);

/// <summary>An append with its entries. <paramref name="Forgery"/>: what is wrong with them; null: they are from their sender's log.</summary>
internal sealed record Append(AppendRequest Request, Entry[] Entries, ImpossibleWord? Forgery = null);

/// <summary>What a frame says of its sender's directory.</summary>
internal sealed record FrameHead(DirectoryStamp Said, Incarnation Answering, MessageKind Kind);

internal sealed record TransferOrder(NodeId Target);
