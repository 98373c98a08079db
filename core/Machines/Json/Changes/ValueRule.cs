using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Finds what keeps the values of one declared type from being saved.</summary>
internal abstract class ValueRule
{
    /// <summary>The faults of a value, without those in the parts that it shares with another. With the two swapped, the same parts are passed over.</summary>
    /// <param name="value">To be checked.</param>
    /// <param name="before">A value from the same place in the other state; null: none.</param>
    /// <param name="depth">How many objects and arrays of the state's JSON are around the value.</param>
    public Faults Check(object? value, object? before, int depth) => value is null || IsSame(value, before) ? default : CheckChanged(value, before, depth);

    /// <summary>One object, or structs with the same bits. No code of the application runs.</summary>
    public static bool IsSame(object? one, object? other) => RuntimeHelpers.Equals(one, other);

    protected abstract Faults CheckChanged(object value, object? before, int depth);
}
