using DEngine.Core.Output;

namespace DEngine.Core.Nodes;

/// <summary>Reports that an accepted data loss has discarded the entry that enabled authentication, and that this leader is writing it again.</summary>
/// <param name="HasRootPassword">Whether the remaining entries contain a password for root.</param>
internal sealed record AuthenticationReenabled(bool HasRootPassword) : NodeEvent;
