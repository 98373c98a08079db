namespace DEngine.Testing.Disk;

/// <summary>A file that could remain in the directory after a power loss.</summary>
/// <param name="Name">The file's name. Two files have the same name while a rename of one over the other is not synced.</param>
/// <param name="Inode">The file.</param>
/// <param name="IsNameCertain">True if some file with this name survives every possible power loss.</param>
internal readonly record struct SurvivingFile(string Name, SimulatedInode Inode, bool IsNameCertain);
