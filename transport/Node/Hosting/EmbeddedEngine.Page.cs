using DEngine.Load;
using DEngine.Network.Access;
using DEngine.Store.Browsing;

namespace DEngine;

/// <content>What the live page shows beside status and metrics.</content>
public sealed partial class EmbeddedEngine
{
    internal BrowseService Browsing => new(Service);

    /// <summary>Null: the node has no store.</summary>
    internal DataSurvey? DataSurvey { get; }

    internal bool HasKeys => Service.Store is not null && !Metrics.IsWitness;

    internal bool UsesTls => _options.Tls.EnableTls;

    /// <summary>Why this node is not ready, as far as it knows without asking another.</summary>
    internal string? KnownProblem => _condition.WhyNotReady;

    /// <summary>Null: logins are off, or the caller has none.</summary>
    internal string? UserOf(Caller caller) => Access.IsEnabled ? caller.UserIn(Access.State)?.Name : null;
}
