using System.Globalization;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.Json;

/// <summary>How one state machine treats values that may differ between machines.</summary>
/// <param name="Warnings">Receives a warning for such values, unless <paramref name="IsStrict"/> is true.</param>
/// <param name="IsStrict">Whether such values are rejected.</param>
internal sealed record JsonRules(JsonWarnings Warnings, bool IsStrict)
{
    /// <summary>
    /// The comparer of a sorted collection of strings whose JSON names no order: true for the ordinal comparer, or false for the default one.
    /// </summary>
    public bool IsOrdinal { get; init; }

    /// <summary>
    /// Whether globalization is in invariant mode, which makes the default comparer ordinal. It is detected from the fact that every culture sorts "a" before
    /// "B".
    /// </summary>
    public bool IsInvariant { get; init; } = CultureInfo.InvariantCulture.CompareInfo.Compare("a", "B") > 0;

    /// <summary>
    /// Whether to simulate Native AOT in tests on the regular runtime. Reflection then shows no fields, and has no code for a struct as a type argument.
    /// </summary>
    public bool SimulatesNativeAot { get; init; }

    public bool IsNative => SimulatesNativeAot || !RuntimeFeature.IsDynamicCodeSupported;

    /// <summary>
    /// Whether the document belongs to an entry below feature level 0.5, so that a Native AOT application reads and validates it as release 0.4 does.
    /// </summary>
    public bool BehavesAsRelease4 { get; init; }

    /// <summary>
    /// Whether a dictionary that uses <see cref="BoxedDictionaryConverter"/> may have the default comparer. A replica that has restored it may have the ordinal
    /// one instead.
    /// </summary>
    public bool AcceptsBoxedOrder { get; init; }

    /// <summary>Gets whether a local <c>DateTime</c> is rejected even if these rules are not strict.</summary>
    public bool RejectsLocalTimes { get; init; }

    /// <summary>Gets the differences that are tolerated in a message that is never part of a state, or null if there are none.</summary>
    public MessageTolerance? Tolerance { get; init; }

    /// <summary>The types of the state machine's state and messages. All copies of these rules share the instance.</summary>
    public StoredTypes Types { get; } = new();

    /// <summary>Determines which members are compared when a value has been read back.</summary>
    public StoredMembers Members { get; init; } = StoredMembers.OfRuntime;
}
