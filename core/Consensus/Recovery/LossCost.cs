namespace DEngine.Core.Recovery;

/// <summary>What an accept-loss command would lose, as far as the node that receives it can know.</summary>
/// <param name="LastIndex">The last index of this node's log if the command is carried out.</param>
/// <param name="ReadableIndex">The highest index of the entries on this node's disk that cannot be joined to a log, or 0 if there are none.</param>
/// <param name="EmptiesStore">Whether this node has the longest remaining log, and corruption has left it no data.</param>
internal readonly record struct LossCost(long LastIndex, long ReadableIndex, bool EmptiesStore);
