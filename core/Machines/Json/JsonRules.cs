using System.Globalization;
using System.Runtime.CompilerServices;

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

    /// <summary>For tests on the runtime: reflection shows no fields, and has no code for a struct as a type argument, as under Native AOT.</summary>
    public bool ActsNative { get; init; }

    public bool IsNative => ActsNative || !RuntimeFeature.IsDynamicCodeSupported;

    /// <summary>The document belongs to an entry below level 0.5, so a native program reads and judges it as release 0.4 does.</summary>
    public bool IsReleased { get; init; }

    /// <summary>
    /// The default comparer of a <see cref="BoxedDictionaryConverter"/>'s dictionary is no fault. A replica that has restored it may have the ordinal one.
    /// </summary>
    public bool AcceptsBoxedOrder { get; init; }

    /// <summary>Gets whether a local <c>DateTime</c> is rejected even if these rules are not strict.</summary>
    public bool RejectsLocalTimes { get; init; }

    /// <summary>Gets the differences that are tolerated in a message that is never part of a state, or null if there are none.</summary>
    public MessageTolerance? Tolerance { get; init; }

    /// <summary>The types of the state machine's state and messages. All copies of these rules share the instance.</summary>
    public StoredTypes Types { get; } = new();

    /// <summary>What is compared of a value that has been read back.</summary>
    public StoredMembers Members { get; init; } = StoredMembers.OfRuntime;
}
