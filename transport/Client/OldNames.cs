namespace DEngine;

/// <summary>What the compiler says about names of c70f3e9.</summary>
internal static class OldNames
{
    public const string Cancellation = "Name the argument cancellationToken.";
}
