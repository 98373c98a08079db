using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace DEngine.Protocol.Primitives;

/// <summary>
/// The exception that is thrown when an invariant of the engine is violated, so that the node must stop. A custom log storage throws it for an entry that does
/// not directly follow the last one.
/// </summary>
/// <param name="message">The error message, which states the invariant.</param>
/// <param name="inner">The exception that caused this one, or null.</param>
public sealed class InvariantViolationException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>Checks that stay on in Release. Each message names the invariant's number in docs/internals/invariants.md where it has one.</summary>
internal static class Invariant
{
    /// <summary>Throws <see cref="InvariantViolationException"/> unless <paramref name="condition"/> holds.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Holds([DoesNotReturnIf(false)] bool condition, string what)
    {
        if (!condition) Broken(what);
    }

    /// <inheritdoc cref="Holds(bool, string)"/>
    /// <remarks>The message is formatted only when the condition does not hold; it names both values as the caller's code does.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Holds<T1, T2>(
        [DoesNotReturnIf(false)] bool condition, string what, T1 first, T2 second,
        [CallerArgumentExpression(nameof(first))] string firstName = "", [CallerArgumentExpression(nameof(second))] string secondName = "")
    {
        if (!condition) Broken(what, firstName, first, secondName, second);
    }

    /// <summary>Reports a state that the code has proved impossible.</summary>
    [DoesNotReturn]
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static void Broken(string what) => throw new InvariantViolationException($"broken: {what}");

    /// <summary>
    /// Formats the message and throws. It is not inlined, because the formatting would make callers that only compare two numbers large and slow.
    /// </summary>
    [DoesNotReturn]
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Broken<T1, T2>(string what, string firstName, T1 first, string secondName, T2 second) =>
        Broken($"{what}: {firstName} is {first}, {secondName} is {second}");
}
