namespace DEngine.Storage.Archive;

/// <summary>Creates the exceptions for archive files that cannot be used.</summary>
internal static class ArchiveErrors
{
    public static InvalidDataException Of(IArchive archive, ArchiveFile file, string cause) => Of(archive, file.Name, cause);

    public static InvalidDataException Of(IArchive archive, string name, string cause) => new(
        $"{name} in {archive.Location} is corrupted: {cause}. Replace it with an intact copy. "
        + "If you have none, move the file out of the archive: 'dengine backup list' then shows what the other files can restore.");

    /// <exception cref="InvalidDataException">
    /// The file has disappeared since it was listed. The inner exception is a <see cref="FileNotFoundException"/>.
    /// </exception>
    public static Stream Open(IArchive archive, ArchiveFile file)
    {
        try
        {
            return archive.Open(file.Name);
        }
        catch (FileNotFoundException gone)
        {
            throw new InvalidDataException(
                $"{file.Name} in {archive.Location} is missing, although it was listed. The cluster may have just deleted it because it expired. "
                + "Try again.", gone);
        }
    }
}
