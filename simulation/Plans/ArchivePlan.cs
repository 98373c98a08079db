namespace DEngine.Simulation.Plans;

/// <summary>The archive settings of a run. The node options determine when a leader writes to the archive.</summary>
/// <param name="IsOn">Whether the run has an archive. All nodes whose release supports archives share it.</param>
/// <param name="Faults">
/// While faults are injected, the approximate fraction of the time during which the archive is impaired, and the fraction of jobs that get a fault of their
/// own.
/// </param>
internal readonly record struct ArchivePlan(bool IsOn, double Faults);
