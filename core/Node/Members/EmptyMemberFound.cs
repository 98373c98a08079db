using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>This leader has begun to count the time for which a member answers with an empty directory (Z15).</summary>
/// <param name="Member">The node.</param>
/// <param name="Wait">How long it must stay so.</param>
/// <param name="Level">The cluster's feature level. Below 0.5 no member is replaced by itself.</param>
internal sealed record EmptyMemberFound(NodeId Member, TimeSpan Wait, FeatureLevel Level) : NodeEvent;
