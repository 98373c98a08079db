using DEngine.Core.Nodes;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Output;

/// <summary>
/// An event on a node. All events are delivered to <see cref="INodeObserver"/> as one stream, in the order in which they happened. They are used for logging,
/// metrics and the simulator's checkers.
/// </summary>
internal abstract record NodeEvent;

/// <summary>Reports that a peer's frame could not be decoded although its checksum was correct. The cause is a different version or a bug.</summary>
/// <param name="From">The peer.</param>
/// <param name="Reason">What is wrong with it.</param>
internal sealed record UndecodableFrame(NodeId From, DecodeError Reason) : NodeEvent;

/// <summary>
/// Reports that this node and another have applied the same entries with different results, and no majority has decided which is right (S2). This node serves
/// nothing until a <see cref="StateConfirmed"/> event.
/// </summary>
/// <param name="Other">The other node.</param>
/// <param name="Index">The index up to which both nodes have applied entries.</param>
/// <param name="Own">This node's digest at that index.</param>
/// <param name="Others">The other node's digest at that index.</param>
internal sealed record StateDiffers(NodeId Other, long Index, ulong Own, ulong Others) : NodeEvent;

/// <summary>Reports that a majority has reached the same state as this node, so it serves requests again.</summary>
/// <param name="Index">The index up to which the state is confirmed.</param>
internal sealed record StateConfirmed(long Index) : NodeEvent;

/// <summary>Reports that the log has run out of free space, or has free space again.</summary>
/// <param name="IsFull">Whether commands are rejected from now on.</param>
internal sealed record LogSpaceChange(bool IsFull) : NodeEvent;
