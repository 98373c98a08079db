using System.ComponentModel;
using DEngine.Core.Nodes;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Output;

/// <summary>
/// Something that has happened at a node. All of it comes in one stream, <see cref="INodeObserver"/>, in the order in which it happened: for the log, for
/// metrics, and for the simulator's checkers.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record NodeEvent;

/// <summary>A peer's frame could not be read although its checksum was right: another version, or a bug.</summary>
/// <param name="From">The peer.</param>
/// <param name="Reason">What is wrong with it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UndecodableFrame(NodeId From, DecodeError Reason) : NodeEvent;

/// <summary>
/// This node and another have applied the same entries with different results, and no majority has decided which is right (S2): this node serves nothing until
/// a <see cref="StateConfirmed"/>.
/// </summary>
/// <param name="Other">The other node.</param>
/// <param name="Index">Up to which entry they have applied.</param>
/// <param name="Own">This node's digest there.</param>
/// <param name="Others">The other node's.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StateDiffers(NodeId Other, long Index, ulong Own, ulong Others) : NodeEvent;

/// <summary>A majority has applied what this node has: it serves again.</summary>
/// <param name="Index">Up to which entry.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StateConfirmed(long Index) : NodeEvent;

/// <summary>There is no room for the log any more, or there is again.</summary>
/// <param name="IsFull">Commands are refused from here on.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LogRoomChange(bool IsFull) : NodeEvent;
