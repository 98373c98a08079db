namespace DEngine;

/// <summary>What the compiler says about names of 0.1.0-preview.</summary>
internal static class OldNames
{
    public const string Cancellation = "Use the argument name cancellationToken instead of cancellation.";
}
