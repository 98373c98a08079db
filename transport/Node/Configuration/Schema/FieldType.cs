using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Schema;

/// <summary>The type of a field's values. It defines how a value is read, which values are allowed, and how a value is displayed.</summary>
internal abstract class FieldType<T>
{
    public virtual string Unit => "";

    /// <summary>A description of the allowed values, without the unit.</summary>
    public abstract string Range { get; }

    /// <summary>Whether an override gives the value as plain text, without quotes. Values of other types are written as in the file.</summary>
    public virtual bool IsText => false;

    public string Allowed => Unit.Length == 0 ? Range : $"{Range} {Unit}";

    /// <summary>Formats a value as it would be written in the file, for messages and the reference page.</summary>
    public abstract string Show(T value);

    /// <summary>
    /// Reads a TOML value. Reports an error and returns false if it cannot. Errors in a part of the value, such as a member of a list, may be reported even if
    /// it returns true.
    /// </summary>
    public abstract bool TryRead(TomlValue value, BindingScope scope, [MaybeNullWhen(false)] out T result);

    /// <summary>
    /// Reads a value from the application's configuration, as <see cref="TryRead"/> does from the file. A composite value is written as in the file.
    /// </summary>
    public virtual bool TryReadText(string text, BindingScope scope, [MaybeNullWhen(false)] out T result) =>
        TryRead(TomlReader.ReadValue(text.Trim()) ?? new TomlString(default, text), scope, out result);

    /// <summary>Validates a value that was set in code, and reports its errors.</summary>
    public abstract void Validate(T value, BindingScope scope);
}

/// <summary>The type of a value that has no parts.</summary>
internal abstract class ScalarType<T> : FieldType<T>
{
    public sealed override bool TryRead(TomlValue value, BindingScope scope, [MaybeNullWhen(false)] out T result)
    {
        if (!TryConvert(value, out result))
            scope.Report(value.Position, value.ToString()!, AllowedInsteadOf(value));
        else if (IsAllowed(result))
            return true;
        else
            scope.Report(value.Position, value.ToString()!, Allowed);
        return false;
    }

    public sealed override bool TryReadText(string text, BindingScope scope, [MaybeNullWhen(false)] out T result)
    {
        if (TryParse(text, out result))
            return true;

        TomlValue value = long.TryParse(text, CultureInfo.InvariantCulture, out long number) ? new TomlInteger(default, number) : new TomlString(default, text);
        scope.Report(default, value.ToString()!, AllowedInsteadOf(value));
        return false;
    }

    public sealed override void Validate(T value, BindingScope scope)
    {
        if (!IsAllowed(value))
            scope.Report(default, Show(value), Allowed);
    }

    protected abstract bool TryConvert(TomlValue value, [MaybeNullWhen(false)] out T result);

    /// <summary>Parses text. Accepts at least what .NET's configuration binder accepts for the type, with the same meaning.</summary>
    protected abstract bool TryParse(string text, [MaybeNullWhen(false)] out T result);

    protected abstract bool IsAllowed(T value);

    /// <summary>
    /// Describes the allowed values for an error about <paramref name="value"/>. An override may also name the expected TOML type if the value has another
    /// type.
    /// </summary>
    protected virtual string AllowedInsteadOf(TomlValue value) => Allowed;
}
