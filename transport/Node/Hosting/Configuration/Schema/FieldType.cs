using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Schema;

/// <summary>What a field's values are: how one is read, which are allowed, how it is shown.</summary>
internal abstract class FieldType<T>
{
    public virtual string Unit => "";

    /// <summary>What is allowed, without the unit.</summary>
    public abstract string Range { get; }

    /// <summary>Overrides give the text itself, without quotes. Other kinds are written as in the file.</summary>
    public virtual bool IsText => false;

    public string Allowed => Unit.Length == 0 ? Range : $"{Range} {Unit}";

    /// <summary>As it would stand in the file; for messages and the reference page.</summary>
    public abstract string Show(T value);

    /// <summary>False: the mistake is reported. True may come with mistakes inside (a member of a list).</summary>
    public abstract bool TryRead(TomlValue value, BindingScope scope, [MaybeNullWhen(false)] out T result);

    /// <summary>The same for a value of the application's configuration. One with parts is written as in the file.</summary>
    public virtual bool TryReadText(string text, BindingScope scope, [MaybeNullWhen(false)] out T result) =>
        TryRead(TomlReader.ReadValue(text.Trim()) ?? new TomlString(default, text), scope, out result);

    /// <summary>Reports what is wrong with a value that came from code.</summary>
    public abstract void Judge(T value, BindingScope scope);
}

/// <summary>A value without parts.</summary>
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

    public sealed override void Judge(T value, BindingScope scope)
    {
        if (!IsAllowed(value))
            scope.Report(default, Show(value), Allowed);
    }

    protected abstract bool TryConvert(TomlValue value, [MaybeNullWhen(false)] out T result);

    /// <summary>Takes at least what .NET's configuration binder takes for the type, with the same meaning.</summary>
    protected abstract bool TryParse(string text, [MaybeNullWhen(false)] out T result);

    protected abstract bool IsAllowed(T value);

    /// <summary>Says the kind as well, when the value is of another.</summary>
    protected virtual string AllowedInsteadOf(TomlValue value) => Allowed;
}
