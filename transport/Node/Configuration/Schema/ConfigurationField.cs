using System.Runtime.CompilerServices;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Schema;

/// <summary>One row of <see cref="ConfigurationSchema"/>, which defines everything about a field in one place.</summary>
internal abstract class ConfigurationField<TTarget>(string path, string option, string summary)
{
    /// <summary>The property that the field sets, relative to the target, such as <c>Cluster.NodeId</c>.</summary>
    public string Option { get; } = option;

    /// <summary>The field's dotted path, relative to the top level or to the table that contains it.</summary>
    public string Path { get; } = path;

    /// <summary>One sentence that describes what the field controls.</summary>
    public string Summary { get; } = summary;

    /// <summary>Whether the field must be set, because it has no default.</summary>
    public bool IsRequired { get; init; }

    /// <summary>Whether the node chooses the value if the field is not set. No explicit value has the same effect, so no default is shown.</summary>
    public bool IsAutomatic { get; init; }

    /// <summary>The reason why the field has no effect in this version, or null if it works as its summary says.</summary>
    public string? WithoutEffect { get; init; }

    public abstract string Range { get; }

    /// <summary>The range with its unit.</summary>
    public abstract string Allowed { get; }

    public abstract bool IsText { get; }

    /// <summary>Returns the field's value in <paramref name="target"/>, as it would be written in the file. For a new target, that is the default.</summary>
    public abstract string Show(TTarget target);

    /// <summary>Reads the value into the target, or reports why not.</summary>
    public abstract void Bind(TTarget target, TomlValue value, BindingScope scope);

    /// <summary>
    /// Reads a value from the application's configuration into the target, or reports why it cannot. The range check may be left to <see cref="Validate"/>.
    /// </summary>
    public abstract void BindText(TTarget target, string text, BindingScope scope);

    /// <summary>Reports what is wrong with a value that was set in code.</summary>
    public abstract void Validate(TTarget target, BindingScope scope);
}

/// <inheritdoc/>
internal sealed class ConfigurationField<TTarget, TValue>(
    string path,
    FieldType<TValue> type,
    Func<TTarget, TValue> get,
    Action<TTarget, TValue> set,
    string summary,
    [CallerArgumentExpression(nameof(get))] string getter = "")
    : ConfigurationField<TTarget>(path, getter[(getter.IndexOf('.', StringComparison.Ordinal) + 1)..], summary)
{
    public override string Range => type.Range;

    public override string Allowed => type.Allowed;

    public override bool IsText => type.IsText;

    public override string Show(TTarget target) => type.Show(get(target));

    public override void Bind(TTarget target, TomlValue value, BindingScope scope)
    {
        scope.RecordOrigin(value.Position);
        if (type.TryRead(value, scope, out TValue? read))
            set(target, read);
    }

    public override void BindText(TTarget target, string text, BindingScope scope)
    {
        if (type.TryReadText(text, scope, out TValue? read))
            set(target, read);
    }

    public override void Validate(TTarget target, BindingScope scope) => type.Validate(get(target), scope);
}
