namespace DEngine.Core.Nodes;

internal static class Deadline
{
    /// <summary>Returns the earlier of two deadlines, where null means never.</summary>
    public static TimeSpan? Earlier(TimeSpan? one, TimeSpan? other) => one is null || other < one ? other : one;
}
