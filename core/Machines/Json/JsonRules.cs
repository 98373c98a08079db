using System.Globalization;

namespace DEngine.Core.StateMachine.Json;

/// <summary>How one state machine treats values that may differ between machines.</summary>
/// <param name="Warnings">Gets them unless <paramref name="IsStrict"/>.</param>
/// <param name="IsStrict">They are refused.</param>
internal sealed record JsonRules(JsonWarnings Warnings, bool IsStrict)
{
    /// <summary>A sorted collection of strings whose JSON names no order is ordinal; false: it has the default comparer.</summary>
    public bool IsOrdinal { get; init; }

    /// <summary>Globalization is invariant, so the default comparer is ordinal. Every culture's own order has "a" before "B".</summary>
    public bool IsInvariant { get; init; } = CultureInfo.InvariantCulture.CompareInfo.Compare("a", "B") > 0;
}
