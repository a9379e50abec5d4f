# For .gitlab-ci.yml. OWNER/pyspec is your copy of pyspec, and VERSION one of its tags or commits.
#
# If your copy is private, add your project to its allowlist for job tokens.
# Only a merge request pipeline has a base to review against; for a long branch, set GIT_DEPTH to 0.
# The job keeps no verdicts between runs, because GitLab caches only folders inside the checkout.
pyspec:
  image: python:3.15
  before_script: ['pip install "pyspec-protocols[diagrams,tla] @ git+https://gitlab-ci-token:$CI_JOB_TOKEN@$CI_SERVER_HOST/OWNER/pyspec@VERSION"']
  script: ['pyspec verify --junit pyspec.xml ${CI_MERGE_REQUEST_DIFF_BASE_SHA:+--base $CI_MERGE_REQUEST_DIFF_BASE_SHA}']
  artifacts: { reports: { junit: pyspec.xml } }
