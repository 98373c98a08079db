namespace DEngine.Core.Nodes;

internal static class Deadline
{
    /// <summary>Null stands for never.</summary>
    public static TimeSpan? Earlier(TimeSpan? one, TimeSpan? other) => one is null || other < one ? other : one;
}
