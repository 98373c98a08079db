namespace DEngine.Storage.Directories;

/// <summary>The commands that replace the files of a stopped node.</summary>
internal enum ChangeKind
{
    Restore,
    Recover,
    Reset,
}
