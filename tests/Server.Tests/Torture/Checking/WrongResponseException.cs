namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>The cluster has violated one of its guarantees.</summary>
internal sealed class WrongResponseException(string what, object subject, string expected, string? actual)
    : Exception($"{what}\n  in:       {subject}\n  expected: {expected}\n  actual:   {actual}")
{
    public string What => what;
}
