namespace DEngine.Sqlite;

/// <summary>A parameter in the application's SQL.</summary>
/// <param name="Position">The position of its argument, starting at 1, or 0 if it has a name.</param>
/// <param name="Name">The name with its prefix, such as "@id", or null if it has a position.</param>
/// <param name="IsList">Whether it directly follows IN, and so stands for a list of values.</param>
internal readonly record struct Parameter(int Position, string? Name, bool IsList);

/// <summary>The place of a parameter in the text of a statement.</summary>
internal readonly record struct ParameterUse(Parameter Parameter, int Start, int End);
