using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Marks where the store's writer and its readers meet, so that tests can try every order. Struct-constrained, so that production pays nothing.</summary>
internal interface ISteps
{
    /// <summary>Comes before each load or store of what the other side may store or load at the same time.</summary>
    static abstract void Step([CallerMemberName] string at = "");
}

/// <summary>Production's: no code.</summary>
internal readonly struct NoSteps : ISteps
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Step(string at)
    {
    }
}
