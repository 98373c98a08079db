using DEngine.Configuration.Loading;

namespace DEngine;

/// <summary>The exception that is thrown when a node cannot start because its configuration is invalid. The message lists every error, one per line.</summary>
/// <param name="mistakes">The configuration errors.</param>
/// <param name="inner">The exception that caused this one, or null.</param>
public sealed class ConfigurationException(IReadOnlyList<ConfigurationMistake> mistakes, Exception? inner = null)
    : Exception(string.Join(Environment.NewLine, mistakes), inner)
{
    /// <summary>Gets the configuration errors. Each one states what is wrong, where it is, and what is allowed.</summary>
    public IReadOnlyList<ConfigurationMistake> Errors { get; } = mistakes;
}
