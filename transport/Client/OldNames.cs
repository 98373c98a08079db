namespace DEngine;

/// <summary>The obsolescence messages for names from 0.1.0-preview.</summary>
internal static class OldNames
{
    public const string Cancellation = "Use the argument name cancellationToken instead of cancellation.";
}
