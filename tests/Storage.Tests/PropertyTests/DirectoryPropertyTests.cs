using DEngine.Storage.Tests.PropertyTests.LogFiles;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.PropertyTests;

/// <summary>Tests data directories with random files that are missing, corrupted or outdated.</summary>
public sealed class DirectoryPropertyTests
{
    [Fact]
    public void A_directory_with_missing_files_is_rejected_or_backed_up_with_a_warning() => Seeds.Check(500, DirectoryPartsProperty.Run);

    [Fact]
    public void Each_startup_of_a_directory_gets_the_next_number_after_any_faults() => Seeds.Check(200, IdentityProperty.Run);

    [Fact]
    public void A_missing_segment_is_reported_if_and_only_if_it_is_needed() => Seeds.Check(100, SegmentFilesProperty.Run);
}
