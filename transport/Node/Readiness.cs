using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>Describes whether a node is ready to serve requests at a point in time.</summary>
/// <param name="Leader">The current leader if the node is ready; otherwise, null.</param>
/// <param name="Reason">Why the node is not ready and what to do about it, or null if it is ready.</param>
public sealed record Readiness(LeaderInfo? Leader, string? Reason)
{
    /// <summary>Gets a value indicating whether the node serves requests, instead of rejecting them or keeping them waiting.</summary>
    [MemberNotNullWhen(true, nameof(Leader))]
    [MemberNotNullWhen(false, nameof(Reason))]
    public bool IsReady => Reason is null;
}
