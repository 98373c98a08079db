using System.Collections.Immutable;

namespace DEngine.Protocol.Primitives;

/// <summary>The limits that the simulator has lowered, so that a short run passes them. Production has the default, which lowers none.</summary>
internal readonly record struct StepLimits
{
    /// <summary>By <see cref="StepLimit"/>; 0: not lowered.</summary>
    private readonly ImmutableArray<int> _lowered;

    private StepLimits(ImmutableArray<int> lowered) => _lowered = lowered;

    /// <summary>The value to go by, where production goes by the usual one.</summary>
    public int Of(StepLimit limit, int usual) => !_lowered.IsDefault && _lowered[(int)limit] is > 0 and var lowered ? Math.Min(lowered, usual) : usual;

    public StepLimits With(StepLimit limit, int value) =>
        new((_lowered.IsDefault ? [.. new int[Enum.GetValues<StepLimit>().Length]] : _lowered).SetItem((int)limit, value));
}
