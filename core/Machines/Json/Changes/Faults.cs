namespace DEngine.Core.StateMachine.Json;

/// <summary>How many parts of a value cannot be saved, and why the first of them cannot. The default is none.</summary>
/// <param name="Count">Of such parts.</param>
/// <param name="Path">From the value to the first, such as <c>.Orders[]</c>.</param>
/// <param name="Problem">Goes on after the path: it begins with a space, or with a dot and a member.</param>
internal readonly record struct Faults(int Count, string Path, string Problem)
{
    private const int PathLengthMax = 120;

    public static Faults TooDeep { get; } =
        Of($" is nested more than {RoundTrip.DepthMax} deep. Keep a history in an ImmutableList, and a tree in an ImmutableSortedDictionary by id");

    /// <summary>One fault of the value itself; none if the problem is null.</summary>
    public static Faults Of(string? problem) => problem is null ? default : new(1, "", problem);

    /// <summary>Adds those of a member or an item. A long path loses its end, so that the message keeps its cure.</summary>
    public Faults With(Faults inner, string step) => inner.Count == 0 ? this
        : Count > 0 ? this with { Count = Count + inner.Count }
        : inner with { Path = step + inner.Path is var path && path.Length <= PathLengthMax ? path : $"{path[..PathLengthMax]}..." };
}
