using DEngine.Configuration.Loading;
using DEngine.Configuration.Toml;
using DEngine.Tls;

namespace DEngine.Configuration.Schema;

/// <summary>The cluster secret. Unlike other values, it is never shown, not even if it is invalid.</summary>
internal sealed class SecretType : FieldType<string?>
{
    public override string Range => ClusterSecret.Allowed;

    public override bool IsText => true;

    public override string Show(string? value) => value is null ? "none" : "a secret";

    public override bool TryRead(TomlValue value, BindingScope scope, out string? result)
    {
        result = (value as TomlString)?.Value;
        if ((result is null ? "a value that is not a string" : ClusterSecret.FindFault(result)) is not { } fault) return true;
        scope.Report(value.Position, fault, Allowed);
        return false;
    }

    public override bool TryReadText(string text, BindingScope scope, out string? result)
    {
        result = text;
        return true;
    }

    public override void Validate(string? value, BindingScope scope)
    {
        if (value is not null && ClusterSecret.FindFault(value) is { } fault) scope.Report(default, fault, Allowed);
    }
}
