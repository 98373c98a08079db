using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Marks the points where the store's writer and its readers interact, so that tests can try every interleaving. Implementations are structs, so that the calls
/// cost nothing in production.
/// </summary>
internal interface ISteps
{
    /// <summary>Called before each load or store of a location that the other side may access concurrently.</summary>
    static abstract void Step([CallerMemberName] string at = "");
}

/// <summary>The production implementation, which does nothing.</summary>
internal readonly struct NoSteps : ISteps
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Step(string at)
    {
    }
}
