using System.Buffers;
using System.Runtime.CompilerServices;

namespace DEngine.Mutants.Switching;

/// <summary>
/// What the engine calls when it is compiled with its sites. All changes are in one program, each behind a switch, so that a change costs neither
/// compiler nor warm-up ("mutant schemata": Untch, Offutt and Harrold, 1993). One seed or test at a time; any thread.
/// </summary>
public static class Switches
{
    internal const int CountMax = 1 << 15;

    private static readonly bool[] IsOn = new bool[CountMax];
    private static readonly bool[] IsReached = new bool[CountMax];
    private static readonly bool[] HasActed = new bool[CountMax];
    private static ArrayPool<byte> _pool = ArrayPool<byte>.Create();
    private static volatile bool _isOverdue;
    private static long _stepsMax = long.MaxValue;

    internal static bool IsOverdue { get => _isOverdue || Steps > _stepsMax; set => _isOverdue = value; }

    /// <summary>Executions of sites in this trial; threads may lose some.</summary>
    internal static long Steps { get; private set; }

    /// <summary>Notes that the site is executed, and says whether its change is made.</summary>
    /// <exception cref="TimeoutException">The trial is overdue. This ends a loop without end, and saves the process.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool On(int site)
    {
        if (_isOverdue || ++Steps > _stepsMax) ThrowOverdue();
        IsReached[site] = true;
        return IsOn[site];
    }

    /// <summary>Notes that the change would have given another value here. Always true.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Acts(int site, bool acts = true)
    {
        if (acts) HasActed[site] = true;
        return true;
    }

    /// <summary>Each trial has a pool of its own: a change that returns a buffer twice must not spoil the next trial.</summary>
    public static ArrayPool<byte> InPlaceOf(ArrayPool<byte> shared) => _pool;

    internal static void Begin(IEnumerable<int> on, long stepsMax)
    {
        Array.Clear(IsOn);
        Array.Clear(IsReached);
        Array.Clear(HasActed);
        foreach (int site in on) IsOn[site] = true;
        _pool = ArrayPool<byte>.Create();
        (_isOverdue, Steps, _stepsMax) = (false, 0, stepsMax);
    }

    internal static int[] Reached() => Numbers(IsReached);

    internal static int[] Acted() => Numbers(HasActed);

    private static int[] Numbers(bool[] flags) => [.. Enumerable.Range(0, flags.Length).Where(site => flags[site])];

    private static void ThrowOverdue() => throw new TimeoutException("the trial does not end");
}
