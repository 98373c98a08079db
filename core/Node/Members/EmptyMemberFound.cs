using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>Reports that this leader has started to measure how long a member responds with an empty directory (Z15).</summary>
/// <param name="Member">The node.</param>
/// <param name="Wait">How long the directory must stay empty before the member is replaced.</param>
internal sealed record EmptyMemberFound(NodeId Member, TimeSpan Wait) : NodeEvent;
