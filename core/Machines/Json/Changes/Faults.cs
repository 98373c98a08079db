namespace DEngine.Core.StateMachine.Json;

/// <summary>Describes how many parts of a value cannot be saved, and why the first of them cannot. The default value has no faults.</summary>
/// <param name="Count">The number of parts that cannot be saved.</param>
/// <param name="Path">The path from the value to the first such part, such as <c>.Orders[]</c>.</param>
/// <param name="Problem">The text that follows the path. It begins with a space, or with a dot and a member name.</param>
internal readonly record struct Faults(int Count, string Path, string Problem)
{
    private const int PathLengthMax = 120;

    public static Faults TooDeep { get; } =
        Of($" is nested more than {RoundTrip.DepthMax} deep. Keep a history in an ImmutableList, and a tree in an ImmutableSortedDictionary by id");

    /// <summary>Returns one fault in the value itself, or no faults if the problem is null.</summary>
    public static Faults Of(string? problem) => problem is null ? default : new(1, "", problem);

    /// <summary>Adds the faults of a member or an item. A long path is truncated, so that the message still includes the suggested fix.</summary>
    public Faults With(Faults inner, string step) => inner.Count == 0 ? this
        : Count > 0 ? this with { Count = Count + inner.Count }
        : inner with { Path = step + inner.Path is var path && path.Length <= PathLengthMax ? path : $"{path[..PathLengthMax]}..." };
}
