using System.Collections;
using System.Runtime.InteropServices;

namespace DEngine.Sqlite;

/// <summary>Holds the values for one execution of a statement, with its lists expanded. It is reused, so that positional values need no allocation.</summary>
internal sealed class ParameterValues
{
    private readonly List<object?> _values = [];
    private readonly List<int> _listLengths = [];

    public ReadOnlySpan<object?> Values => CollectionsMarshal.AsSpan(_values);

    /// <summary>Gets the number of values of each parameter that is a list.</summary>
    public ReadOnlySpan<int> ListLengths => CollectionsMarshal.AsSpan(_listLengths);

    /// <param name="parameters">The statement's parameters.</param>
    /// <param name="arguments">The positional values.</param>
    /// <param name="namedValues">The object or dictionary that has the named values, if the statement needs any.</param>
    public void Load(Parameter[] parameters, object?[] arguments, object? namedValues)
    {
        foreach ((int position, string? name, bool isList) in parameters)
        {
            if (name is null) _values.Add(arguments[position - 1]);
            else if (isList) AddList(name, NamedValues.Find(namedValues!, name));
            else AddValue(name, NamedValues.Find(namedValues!, name));
        }
    }

    public void Clear()
    {
        _values.Clear();
        _listLengths.Clear();
    }

    /// <summary>The pattern <c>is byte[]</c> would also match an array of an enum that is based on byte.</summary>
    private static bool IsList(object? value) => value is IEnumerable and not string && value.GetType() != typeof(byte[]);

    private void AddValue(string name, object? value) => _values.Add(!IsList(value) ? value
        : throw new InvalidOperationException($"The value of {name} is a list, which can be used only as IN {name}, without parentheses."));

    /// <summary>As in Dapper, null is an empty list.</summary>
    private void AddList(string name, object? value)
    {
        if (value is not null && !IsList(value))
            throw new InvalidOperationException($"IN {name} needs a list, but its value is a single {value.GetType().Name}. Pass a list, or write = {name}.");
        int start = _values.Count;
        foreach (object? element in (IEnumerable?)value ?? Array.Empty<object>()) _values.Add(element);
        _listLengths.Add(_values.Count - start);
    }
}
