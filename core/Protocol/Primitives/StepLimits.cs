using System.Collections.Immutable;

namespace DEngine.Protocol.Primitives;

/// <summary>The limits that the simulator has lowered, so that even a short run exceeds them. Production uses the default value, which lowers none.</summary>
internal readonly record struct StepLimits
{
    /// <summary>The lowered values, indexed by <see cref="StepLimit"/>. 0 means that the limit is not lowered.</summary>
    private readonly ImmutableArray<int> _lowered;

    private StepLimits(ImmutableArray<int> lowered) => _lowered = lowered;

    /// <summary>Returns the effective value of a limit, which is <paramref name="usual"/> unless the simulator has lowered it.</summary>
    public int Of(StepLimit limit, int usual) => !_lowered.IsDefault && _lowered[(int)limit] is > 0 and var lowered ? Math.Min(lowered, usual) : usual;

    public StepLimits With(StepLimit limit, int value) =>
        new((_lowered.IsDefault ? [.. new int[Enum.GetValues<StepLimit>().Length]] : _lowered).SetItem((int)limit, value));
}
