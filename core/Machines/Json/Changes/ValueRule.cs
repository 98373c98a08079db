using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Finds what prevents the values of one declared type from being saved.</summary>
internal abstract class ValueRule
{
    /// <summary>
    /// Returns the faults of a value, excluding those in the parts that it shares with another value. If the two values are swapped, the same parts are
    /// skipped.
    /// </summary>
    /// <param name="value">The value to check.</param>
    /// <param name="before">A value from the same position in the other state, or null if there is none.</param>
    /// <param name="depth">The number of objects and arrays that enclose the value in the state's JSON.</param>
    public Faults Check(object? value, object? before, int depth) => value is null || IsSame(value, before) ? default : CheckChanged(value, before, depth);

    /// <summary>Returns whether two values are the same object, or are structs with the same bits. It runs no application code.</summary>
    public static bool IsSame(object? one, object? other) => RuntimeHelpers.Equals(one, other);

    protected abstract Faults CheckChanged(object value, object? before, int depth);
}
