namespace DEngine.Core.Recovery;

/// <summary>What an order to accept a loss costs, as far as the node that gets it can know.</summary>
/// <param name="LastIndex">Where this node's log ends if the order is followed.</param>
/// <param name="ReadableIndex">Its disk has entries up to here that join no log; 0: it has none.</param>
/// <param name="EmptiesStore">This node has the longest log that is left, and damage has left it no data.</param>
internal readonly record struct LossCost(long LastIndex, long ReadableIndex, bool EmptiesStore);
